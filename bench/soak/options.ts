/** The options of `bench:soak`. */
import { type Chosen, common, flag, integer, integers, withdrawn } from "../runner/options.ts";

const WEEKS_WITHDRAWN =
  "the part weeks is withdrawn; run `npm run bench:disk` for recovery times, and " +
  "`npm run torture` for a checked load under faults";

export const OPTIONS = {
  // A list is accepted, and its lowest number used, so that existing scripts keep working.
  keys: integers(
    "--keys <count>",
    "number of keys; at most 1,000,000 are used",
    [1, 1e8],
    ["100000"],
  ),
  valueBytes: integer("--value-bytes <count>", "value size", [1, 65_536], [100]),
  writes: integer("--writes <count>", "number of writes", [1_000, 1e9], [1e7, 300_000]),
  connections: integer("--connections <count>", "connections", [1, 1_000], [20]),
  readPercent: integer("--read-percent <share>", "percentage of reads", [0, 99], [0]),
  windowSeconds: integer("--window <seconds>", "duration of one sample", [1, 600], [10, 1]),
  warmUpSeconds: integer("--warm-up <seconds>", "unmeasured load", [0, 600], [10, 5]),
  profile: flag("--no-profile", "do not profile stalls, which costs a few percent"),
  quick: flag("--quick", "send 300,000 writes, and sample every second"),
  disk: common.disk(),
  out: common.out("output directory", "bench/out/soak"),
  only: withdrawn("--only <list>", WEEKS_WITHDRAWN, "writes"),
  weeks: withdrawn("--weeks <count>", WEEKS_WITHDRAWN),
  dayMs: withdrawn("--day-ms <ms>", WEEKS_WITHDRAWN),
  sessions: withdrawn("--sessions <rate>", WEEKS_WITHDRAWN),
  kills: withdrawn("--kills <count>", WEEKS_WITHDRAWN),
  failoverMs: withdrawn("--failover-ms <ms>", WEEKS_WITHDRAWN),
  storage: withdrawn("--storage <kind>", WEEKS_WITHDRAWN),
};

export type SoakOptions = Chosen<typeof OPTIONS>;
