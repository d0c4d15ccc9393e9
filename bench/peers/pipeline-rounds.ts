/**
 * Counts the rounds of replication that a pipeline waits for. A delay between the nodes adds one
 * round trip to a single write, and one for each round to a pipeline.
 */
import { DelayingProxy } from "../cluster/delaying-proxy.ts";
import { inPart } from "../runner/figures.ts";
import type { Session } from "../runner/session.ts";
import { SYSTEMS } from "../systems/systems.ts";
import type { WorkloadName } from "../workloads.ts";
import type { PeersOptions } from "./plan.ts";

const PIPELINE = 200;
const DELAY_MS = 20;
const SECONDS = 0.5;
const PIPELINES = [
  ["SET", "shared-writes"],
  ["transactions", "shared-transactions"],
  ["scripts", "shared-scripts"],
  ["SET + PUBLISH", "shared-results"],
] as const;

export async function countRounds(session: Session, { followers, keys }: PeersOptions) {
  const system = "kvnode-resp, for rounds";
  using proxy = new DelayingProxy();
  const group = { followers, quorum: Math.ceil(followers / 2), proxy };
  const { start } = SYSTEMS["kvnode-resp"];
  await using deployment = await session.deploy(system, (at) => start({ ...at, ...group }));
  const addedMs = async (workload: WorkloadName, pipeline: number) => {
    const each = { system, deployment, point: { workload, connections: 1, pipeline, keys } };
    const latencyAt = async (delayMs: number) => {
      proxy.delayMs = delayMs;
      return (await session.load(each, { seconds: SECONDS })).writes.p50;
    };
    // The first load is a warm-up.
    await latencyAt(0);
    return (await latencyAt(DELAY_MS)) - (await latencyAt(0));
  };
  const roundTripMs = await addedMs("writes", 1);
  const figure = inPart(`rounds for a pipeline of ${PIPELINE}`);
  for (const [title, workload] of PIPELINES) {
    console.error(`rounds: ${title}`);
    const rounds = (await addedMs(workload, PIPELINE)) / roundTripMs;
    session.results.figures.push(figure(title, rounds));
  }
}
