/** The rows of `bench:peers`, its options, and the points that they select. */
import { NotAllowed } from "#server/config/setting.ts";
import {
  asIs,
  type Chosen,
  common,
  flag,
  integer,
  integers,
  names,
  numberList,
  optional,
  parseOption,
  wholeNumber,
} from "../runner/options.ts";
import { type Case, WARM_OPERATIONS } from "../runner/session.ts";
import { plural } from "../runner/words.ts";
import { SYSTEM_NAMES } from "../systems/systems.ts";
import {
  type Point,
  WORKLOAD_NAMES,
  WORKLOADS,
  type WorkloadName,
  writesOfSize,
} from "../workloads.ts";
import { SAME_ARGUMENTS_OPTIONS } from "./same-arguments/plan.ts";

/** The default workloads and their titles. */
export const ROWS: Partial<Record<WorkloadName, string>> = {
  writes: "SET",
  "ttl-writes": "SET … EX",
  "session-writes": "session write",
  "session-reads": "session read",
  incr: "INCR",
  "hot-incr": "INCR on one key",
  "pipelined-writes": "pipelines of 16 SET",
  "pipelined-reads": "pipelines of 16 GET",
  "follower-writes": "SET at a follower",
  "follower-reads": "fresh GET at a follower",
  "large-writes": "SET, 64 KiB",
  limiter: "rate limiter",
  "hot-limiter": "rate limiter on one key",
  "long-limiter": "rate limiter, 40 KB script",
  lock: "lock and unlock",
  "hot-lock": "lock and unlock one key",
  "delex-lock": "lock and unlock with DELEX",
  publish: "publish to 100 subscribers",
  hset: "HSET on one key",
  sadd: "SADD on one key",
  zadd: "ZADD on one key",
  "push-pop": "LPUSH + RPOP on one key",
  zincrby: "ZINCRBY on one key",
  xadd: "XADD … MAXLEN on one key",
  "xadd-approximate": "XADD … MAXLEN ~ on one key",
  rpush: "RPUSH on 20 long lists",
  "pipelined-rpush": "pipelines of 128 RPUSH",
  "consumer-group": "XADD + XREADGROUP + XACK",
  "hset-fields": "HSET of three fields",
  hincrby: "HINCRBY",
  hget: "HGET",
  "job-script": "job script on 20 queues",
  "shared-writes": "one connection: SET",
  "shared-transactions": "one connection: transactions",
  "shared-scripts": "one connection: scripts",
  "shared-results": "one connection: SET + PUBLISH",
  bullmq: "BullMQ jobs, without WAIT",
  "bullmq-add-bulk": "BullMQ addBulk, without WAIT",
  "bullmq-remove": "BullMQ remove, without WAIT",
  "bullmq-drain": "BullMQ drain, without WAIT",
};

/** Rows that should cost about as much as a simpler one, run beside them on the same nodes. */
export const TWINS = [
  { row: "SET … EX", twin: "SET", system: "kvnode-resp, plain SET" },
  {
    row: "rate limiter, 40 KB script",
    twin: "rate limiter",
    system: "kvnode-resp, short script",
  },
] as const;

const WARM_PARTS = ["in-memory", "on-disk", "delayed", "rounds", "per-key"] as const;
/** The delay between the nodes in the part `delayed`, in each direction. */
export const DELAY_MS = 1;
export const DELAYED = `${DELAY_MS} ms apart`;
export const HELD = "replies held";

const CONNECTIONS = 50;
const VALUE_BYTES = 16;
/** Workloads share most of their code, but each has some of its own to compile. */
const WARM_UP_MIN = 50_000;

const parseSeconds = parseOption((text) => {
  if (Number(text) >= 0.1 && Number(text) <= 600) return Number(text);
  throw new NotAllowed("must be a number from 0.1 to 600");
});

export const OPTIONS = {
  only: names(
    "--only <list>",
    "parts to run (redis means in-memory, and warm means all but cold and same-arguments)",
    [...WARM_PARTS, "cold", "same-arguments", "redis", "warm"] as const,
    ["warm"],
  ),
  packages: flag("--packages", "print the commands that install missing packages, and exit"),
  systems: names("--systems <list>", "systems to compare", SYSTEM_NAMES, [
    ...(["kvnode-resp", "kvnode-memory", "redis", "relay-resp"] as const),
    ...(["kvnode-resp-disk", "redis-disk"] as const),
  ]),
  loads: names("--loads <list>", "workloads", WORKLOAD_NAMES, Object.keys(ROWS) as WorkloadName[]),
  against: optional("--against <revision>", "also measure this revision, as kvnode-previous", asIs),
  againstExecutable: optional("--against-executable <file>", "the same for an executable", asIs),
  profile: flag("--profile", "only write a CPU profile of each node under the first of --loads"),
  followers: integer("--followers <count>", "followers; half are the quorum", [1, 30], [2]),
  keys: integer("--keys <count>", "keys per workload", [1, 1e6], [1_000]),
  connections: integers("--connections <list>", "connections", [1, 2_000], [`${CONNECTIONS}`]),
  quorums: optional("--quorums <list>", "also write with these quorums", numberList(1, 30)),
  values: optional("--values <list>", "also write values of these sizes", numberList(1, 1e6)),
  rounds: optional(
    "--rounds <count>",
    "rounds per workload (default: 20, and 4 in same-arguments)",
    wholeNumber(1, 100),
  ),
  seconds: optional(
    "--seconds <count>",
    "duration of each load (default: 0.2, and 0.5 in same-arguments)",
    parseSeconds,
  ),
  warmUp: optional(
    "--warm-up <operations>",
    `warm-up per workload (default: ${WARM_OPERATIONS} in total, and at least ${WARM_UP_MIN} each)`,
    wholeNumber(0, 1e8),
  ),
  coldRounds: integer("--cold-rounds <count>", "new groups per cold result", [1, 100], [3, 1]),
  nodeWarmUpSeconds: integer(
    "--node-warm-up-seconds <count>",
    "also measure cold starts with this WARM_UP; 0 skips them",
    [0, 60],
    [45, 0],
  ),
  memoryKeys: integer("--memory-keys <count>", "for memory per key; 0 skips", [0, 1e7], [2e6, 2e5]),
  ...SAME_ARGUMENTS_OPTIONS,
  redis: common.redis("the Redis server of same-arguments"),
  quick: flag("--quick", "use fewer rounds and keys"),
  disk: common.disk(),
  out: common.out("output directory", "bench/out/peers"),
};

export type PeersOptions = Chosen<typeof OPTIONS>;

export function runsPart({ only }: PeersOptions, part: (typeof WARM_PARTS)[number]) {
  const aliases = part === "in-memory" ? ["warm", "redis"] : ["warm"];
  return only.some((each) => each === part || aliases.includes(each));
}

export function roundsOf(options: PeersOptions) {
  const { rounds = options.quick ? 5 : 20, seconds = 0.2, warmUp, loads } = options;
  const warmUpOperations = warmUp ?? Math.max(WARM_UP_MIN, WARM_OPERATIONS / loads.length);
  return { rounds, seconds, warmUpOperations };
}

/** A point with other than the usual settings says so in its label. */
export function pointsOf(options: PeersOptions): (Pick<Case, "point"> & { label: string })[] {
  const { loads, keys, quorums = [], values = [], followers } = options;
  return options.connections.flatMap((connections, index) => {
    const suffix = connections === CONNECTIONS ? "" : `, ${plural(connections, "connection")}`;
    const labeled = (title: string, point: Point) => ({ label: title + suffix, point });
    const pointOf = (workload: WorkloadName): Point => {
      return { workload, connections, keys, valueBytes: VALUE_BYTES, ...WORKLOADS[workload] };
    };
    return [
      ...loads.flatMap((workload) => {
        const [label, point] = [ROWS[workload] ?? workload, pointOf(workload)];
        if (!("connections" in WORKLOADS[workload])) return labeled(label, point);
        return index === 0 ? { label, point } : [];
      }),
      ...quorums
        .filter((quorum) => quorum <= followers)
        .map((quorum) => labeled(`SET, quorum ${quorum}`, { ...pointOf("writes"), quorum })),
      ...values.map((bytes) => labeled(`SET, ${bytes} bytes`, writesOfSize(bytes, connections))),
    ];
  });
}
