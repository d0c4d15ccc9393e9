/**
 * Injects one fault at a time, within the limits of the guarantees. The next fault starts only when
 * all nodes are up to date again, and a node is never killed if that could lose acknowledged
 * writes.
 */

import { CommandError } from "../../base/exit-code.ts";
import { type Random, randomBelow } from "../../base/random.ts";
import type { FoundNodes, ReachedMember } from "../../cli/nodes/discovery.ts";
import { ignoreFailure } from "../../cli/nodes/errors.ts";
import { isDenial, refusal } from "../../cli/nodes/replies.ts";
import { pause } from "../../client/time.ts";
import { toleratesKill, untilHealthy } from "./health.ts";

/** Each fault's label and the action that undoes it. Only clients can reach an isolated node. */
const FAULTS = {
  kill: ["killed", "start"],
  freeze: ["frozen", "thaw"],
  isolate: ["isolated", "rejoin"],
} as const;

export type Fault = keyof typeof FAULTS;
export type FaultAction = Fault | (typeof FAULTS)[Fault][1];

/** A way to inject faults and undo them. */
export interface FaultInjector {
  /** The supported faults. Never empty. */
  readonly faults: readonly Fault[];
  /** Fault targets besides the nodes that serve clients, namely the controller. */
  readonly others?: readonly ReachedMember[];
  /** Called before the run. Throws CommandError if the injector can't control this node. */
  check(node: ReachedMember): void;
  /** Resolves when the action is complete. Throws CommandError if it fails. */
  act(node: ReachedMember, deed: FaultAction): Promise<void>;
}

/** A fault or a promotion. Times are in ms on the same clock as the history. */
export interface Incident {
  readonly node: string;
  readonly what: (typeof FAULTS)[Fault][0] | "promoted";
  readonly fromMs: number;
  /** When the node was up to date again. */
  untilMs: number | undefined;
}

export interface FaultOptions {
  readonly nodes: FoundNodes;
  readonly injector: FaultInjector;
  readonly random: Random;
  readonly onIncident: (incident: Incident) => void;
}

const CALM_MS = 1_000;
const FAULT_MS_LEAST = 1_000;
const FAULT_MS_MORE = 3_000;
const RESTORE_TRIES = 3;
const PROMOTE_MS = 10_000;

/** Injects and undoes faults until the signal aborts. Throws if a fault can't be undone. */
export async function makeFaults(options: FaultOptions, signal: AbortSignal): Promise<void> {
  await pause(CALM_MS, signal);
  for (let number = 0; !signal.aborted; number += 1) {
    await makeFault(options, victimOf(options, number), signal);
    await pause(CALM_MS, signal);
  }
}

/** Every second fault targets the leader, where the most can go wrong. */
function victimOf({ nodes, injector, random }: FaultOptions, number: number): ReachedMember {
  const { leader } = nodes;
  const all = [...nodes.all, ...(injector.others ?? [])];
  const any = all[randomBelow(random, all.length)] as ReachedMember;
  return number % 2 === 0 ? (leader ?? any) : any;
}

async function makeFault(
  options: FaultOptions,
  node: ReachedMember,
  signal: AbortSignal,
): Promise<void> {
  const { nodes, injector, random, onIncident } = options;
  const canKill = await toleratesKill(nodes, node);
  const allowed = injector.faults.filter((fault) => fault !== "kill" || canKill);
  const fault = allowed[randomBelow(random, allowed.length)];
  if (fault === undefined) {
    const why = "it stores data only in memory, and the write quorum requires no other replica";
    throw new CommandError(`Refusing to kill ${node.id}: ${why}.`);
  }
  const led = nodes.leader === node;
  const [what, undo] = FAULTS[fault];
  const incident: Incident = { node: node.id, what, fromMs: performance.now(), untilMs: undefined };
  onIncident(incident);
  try {
    await injector.act(node, fault);
    if (led) await promoteAnother(options, node);
    await pause(FAULT_MS_LEAST + random.next() * FAULT_MS_MORE, signal);
  } finally {
    await restore(() => injector.act(node, undo));
    await untilHealthy(nodes);
    incident.untilMs = performance.now();
  }
}

/** Acts as the operator, because a group without a controller may need a manual promotion. */
async function promoteAnother({ nodes, onIncident }: FaultOptions, gone: ReachedMember) {
  for (const node of nodes.all) {
    if (node === gone) continue;
    const client = node.client.within(PROMOTE_MS);
    const reply = await client.post("/admin/promote", { force: false }).catch(ignoreFailure);
    if (reply && isDenial(reply)) throw refusal(reply);
    if (!reply?.ok) continue;
    nodes.leader = node;
    const atMs = performance.now();
    onIncident({ node: node.id, what: "promoted", fromMs: atMs, untilMs: atMs });
    return;
  }
}

async function restore(act: () => Promise<void>): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await act();
    } catch (error) {
      if (!(error instanceof CommandError) || tries === RESTORE_TRIES) throw error;
      await pause(CALM_MS);
    }
  }
}
