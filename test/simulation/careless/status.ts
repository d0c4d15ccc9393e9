/** What an operator sees of the nodes. */

import type { StatusAnswer } from "#core/contracts/api/status.ts";
import {
  addressesOf,
  type Group,
  groupOf,
  type Member as Surveyed,
} from "#server/diagnosis/group.ts";
import { notesOf } from "#server/diagnosis/group-advice.ts";
import type { Member } from "../world/member.ts";
import type { Deployment } from "./deployment.ts";

export function statusOf(machine: Member | undefined): StatusAnswer | undefined {
  if (machine?.process === undefined) return undefined;
  const { service } = machine.process;
  const readiness = service.readiness();
  const why = readiness.ready
    ? { reason: null }
    : { reason: readiness.reason, cause: readiness.cause };
  const shown = { address: machine.address, minDelay: "0ms", maxDelay: "0ms" };
  return { ...service.status(), ...shown, ready: readiness.ready, ...why };
}

export function isReady({ process }: Member): boolean {
  return process?.service.readiness().ready === true;
}

export function statusesOf({ world }: Deployment): StatusAnswer[] {
  return world.machines.flatMap((machine) => statusOf(machine) ?? []);
}

/** What `kvnode status` finds from this node. */
export function surveyOf(deployment: Deployment, first: Member): Group {
  const found = new Map<string, Surveyed>();
  const addresses = new Set([first.address]);
  for (const address of addresses) {
    const member = { address, url: address, status: statusOf(deployment.machineAt(address)) };
    found.set(address, member);
    for (const next of addressesOf(member)) addresses.add(next);
  }
  return groupOf(found.get(first.address), [...found.values()]);
}

export function surveysOf(deployment: Deployment): Group[] {
  const running = deployment.world.machines.filter(({ process }) => process);
  return running.map((first) => surveyOf(deployment, first));
}

/** Each node's state and what `kvnode status` says, for the report of a violation. */
export function describeAll(deployment: Deployment): string {
  const notes = surveysOf(deployment).flatMap((group) => notesOf(group, {}));
  const advice = new Set(notes.map(({ message, commands }) => [message, ...commands].join(" ")));
  return [...deployment.world.machines.map(describe), ...advice].join("\n");
}

function describe(machine: Member): string {
  const status = statusOf(machine);
  if (status === undefined) return `${machine.id} is down`;
  const { role, groupId, epoch, members, reason } = status;
  const place = `slot ${machine.process?.node.group.record.slot} among ${members.join(" ")}`;
  return `${machine.id} is ${role} of ${groupId} in epoch ${epoch}, ${place}: ${reason ?? "ready"}`;
}
