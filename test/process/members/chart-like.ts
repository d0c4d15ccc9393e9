/** Groups on disk with the settings of the Helm chart: MEMBERS, AUTO_JOIN and a secret. */
import { EPOCHS_KEPT } from "#core/contracts/protocol/group-record.ts";
import { untilStatus } from "../../support/http/until-answer.ts";
import { type Env, PATIENT } from "../../support/processes/nodes.ts";
import { failoverGroupOf } from "../../upgrade/deployments.ts";
import type { Fleet, Place } from "../../upgrade/fleet.ts";

/** After so many elections, a group's history has nothing in common with an old volume's. */
export const MANY_ELECTIONS = EPOCHS_KEPT + 2;

export const CHART = {
  ...PATIENT,
  FAILOVER_TIMEOUT: "2s",
  AUTO_JOIN: "true",
  PEER_SECRET: "0123456789abcdef0123456789abcdef",
};

export const MANUAL_JOIN = { AUTO_JOIN: "false" };

export function chartGroup(env: Env = {}) {
  const fleet = failoverGroupOf("on disk", { ...CHART, ...env });
  const [first, second, third] = fleet.places as [Place, Place, Place];
  return { fleet, first, second, third };
}

export function membersOf(...places: Place[]): Env {
  return { MEMBERS: places.map(({ url }) => url).join() };
}

/** Promotes one follower after another. */
export async function elect(fleet: Fleet, count: number): Promise<void> {
  for (let held = 0; held < count; held++) {
    const [next] = fleet.without(await fleet.leader()).places;
    await untilStatus(200, "POST", `${next?.url}/admin/promote`, {});
  }
  await fleet.leader();
}
