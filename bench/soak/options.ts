/** The options of `bench:soak`. Each help text names its part, unless both parts use it. */
import { type Chosen, common, flag, integer, integers, oneOf, option } from "../runner/options.ts";

export const OPTIONS = {
  only: common.only(["writes", "weeks"] as const),
  keys: integers(
    "--keys <list>",
    "numbers of keys to compare; writes uses the lowest, up to 1,000,000",
    [1, 1e8],
    ["100000"],
  ),
  valueBytes: integer("--value-bytes <count>", "value size", [1, 65_536], [100]),
  writes: integer("--writes <count>", "writes: number of writes", [1_000, 1e9], [1e7, 300_000]),
  connections: integer("--connections <count>", "writes: connections", [1, 1_000], [20]),
  readPercent: integer("--read-percent <share>", "writes: percentage of reads", [0, 99], [0]),
  windowSeconds: integer("--window <seconds>", "writes: duration of one sample", [1, 600], [10, 1]),
  warmUpSeconds: integer("--warm-up <seconds>", "writes: unmeasured load", [0, 600], [10, 5]),
  profile: flag("--no-profile", "writes: do not profile stalls, which costs a few percent"),
  weeks: integer("--weeks <count>", "weeks: simulated weeks", [3, 1_000], [4, 3]),
  dayMs: integer("--day-ms <ms>", "weeks: real duration of a day", [500, 864e5], [4_000, 1_000]),
  sessions: integer("--sessions <rate>", "weeks: new sessions per second", [100, 1e5], [2_000]),
  kills: integer("--kills <count>", "weeks: how often the leader is killed", [2, 100], [3, 2]),
  failoverMs: integer("--failover-ms <ms>", "weeks: FAILOVER_TIMEOUT", [1_000, 30_000], [2_000]),
  storage: option("--storage <kind>", "weeks: disk or memory", oneOf(["disk", "memory"]), {
    usual: "disk",
  }),
  quick: flag("--quick", "send 300,000 writes, sample every second, and shorten the weeks"),
  disk: common.disk(),
  out: common.out("output directory", "bench/out/soak"),
};

export type SoakOptions = Chosen<typeof OPTIONS>;
