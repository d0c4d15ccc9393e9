/** `npm run bench:limit`: compares kvnode with upper bounds for this machine and runtime. */
import { common, flag, integers } from "../runner/options.ts";
import { defineSuite, plotSeries } from "../runner/report.ts";
import { toRows } from "../runner/samples.ts";
import type { Case } from "../runner/session.ts";
import type { Deployment, DeployOptions } from "../systems/deployment.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { startRelay } from "../systems/relay/start.ts";

const SYSTEMS: [name: string, (at: DeployOptions) => Promise<Deployment>, baseline?: string][] = [
  ["relay, RESP", (at) => startRelay("RESP", at)],
  ["kvnode, RESP", (at) => startKvnode({ ...at, resp: true }), "relay, RESP"],
  ["relay, HTTP", (at) => startRelay("HTTP", at)],
  ["one node, HTTP", (at) => startKvnode({ ...at, followers: 0, quorum: 0 }), "relay, HTTP"],
  ["kvnode, HTTP", startKvnode, "relay, HTTP"],
  ["on disk, HTTP", (at) => startKvnode({ ...at, onDisk: true }), "relay, HTTP"],
];

export const limit = defineSuite({
  command: "bench:limit",
  about:
    "Compares the write throughput of a group with two upper bounds: a relay that exchanges the " +
    "same messages but stores nothing, and one node without replication. Takes about four minutes.",
  options: {
    connections: integers("--connections <list>", "connections", [1, 2_000], ["20,100", "20"]),
    rounds: common.rounds("rounds per system", 3, 1),
    seconds: common.seconds("duration of each load", 3, 1),
    warmUpSeconds: common.warmUpSeconds("load on each system before the first round", 10, 2),
    quick: flag("--quick", "use fewer and shorter rounds (about a minute)"),
    disk: common.disk(),
    out: common.out("output directory", "bench/out/limit"),
  },
  async measure(session, options) {
    await using stack = new AsyncDisposableStack();
    const cases: Case[] = [];
    for (const [system, start, baseline] of SYSTEMS) {
      const deployment = stack.use(await session.deploy(system, start));
      for (const connections of options.connections) {
        cases.push({ system, baseline, deployment, point: { workload: "writes", connections } });
      }
    }
    await session.rounds("limit", cases, options);
  },
  analyze: (series) => ({
    csv: { limit: toRows(series.flatMap(({ samples }) => samples)) },
    plots: [plotSeries(series, { name: "limit", title: "Write throughput and its upper bounds" })],
  }),
});
