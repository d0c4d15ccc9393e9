/** `npm run bench:watchers`: measures how watchers affect write throughput. */
import { common, flag, integer } from "../runner/options.ts";
import { defineSuite, ratioFigure } from "../runner/report.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { connectWatchers } from "./connections.ts";

export const watchers = defineSuite({
  command: "bench:watchers",
  about:
    "Measures the writes of a six-node group without watchers, with watchers of keys that never " +
    "change, and with watchers of a key that changes regularly. All watchers connect to the " +
    "leader. Takes about two minutes.",
  options: {
    watchers: integer("--watchers <count>", "number of watchers", [1, 4_000], [1_000]),
    changes: integer("--changes <count>", "changes of the watched key per second", [1, 1_000], [1]),
    rounds: common.rounds("rounds per case", 9, 3),
    seconds: common.seconds("duration of each load", 3, 2),
    warmUpSeconds: common.warmUpSeconds("load before the first round", 16, 6),
    quick: flag("--quick", "use fewer and shorter rounds"),
    out: common.out("output directory", "bench/out/watchers"),
  },
  async measure(session, options) {
    await using deployment = await session.deploy("kvnode", startKvnode);
    const { leader } = deployment.group;
    // The watchers detect a failed change, because they receive no event.
    const change = () =>
      fetch(`${leader}/kv/flag/dark-mode`, { method: "PUT", body: `{"value":${Date.now()}}` });
    const timer = setInterval(() => change().catch(() => {}), 1_000 / options.changes);
    using _ = { [Symbol.dispose]: () => clearInterval(timer) };
    const writes = { deployment, point: { workload: "writes", connections: 20 } } as const;
    const watching = (kind: string, prefix: string) => ({
      ...writes,
      system: `${options.watchers} ${kind} watchers`,
      baseline: "no watchers",
      setUp: () => connectWatchers(leader, prefix, options.watchers, kind === "active"),
    });
    const cases = [watching("idle", "quiet/"), watching("active", "flag/")];
    await session.rounds("watchers", [{ ...writes, system: "no watchers" }, ...cases], options);
  },
  analyze: (series) => ({
    figures: series.flatMap((each) => [
      ...ratioFigure(each, "perSecond"),
      ...ratioFigure(each, "leaderMicros"),
    ]),
  }),
});
