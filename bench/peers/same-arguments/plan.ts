/** The configurations, disks and scenarios of `bench:peers --only same-arguments`. */
import { integer, names } from "../../runner/options.ts";
import type { Point } from "../../workloads.ts";

export const SYNC_DELAY_MS = 2;
const CACHE_MEGABYTES = 100;
/** Redis counts the buffers of its clients, and refuses writes if they alone fill the cache. */
const CACHE_MEGABYTES_MIN = 5;
/** The existing keys, which are read and overwritten. */
export const KEYS = 1_000;

const STORES = ["default", "appendonly", "no-save"] as const;
const CACHES = ["cache", "cache-no-save"] as const;
const DISKS = ["fast", "slow"] as const;

export type Configuration = (typeof STORES | typeof CACHES)[number];

export interface Setup {
  readonly configuration: Configuration;
  readonly disk: (typeof DISKS)[number];
}

export function argumentsOf(configuration: Configuration, scale: number): string[] {
  const limit = `${Math.max(CACHE_MEGABYTES_MIN, scaled(CACHE_MEGABYTES, scale))}mb`;
  const cache = ["--maxmemory", limit, "--maxmemory-policy", "allkeys-lru"];
  return {
    default: [],
    appendonly: ["--appendonly", "yes"],
    "no-save": ["--save", ""],
    cache,
    "cache-no-save": [...cache, "--save", ""],
  }[configuration];
}

export function saves(configuration: Configuration): boolean {
  return !configuration.endsWith("no-save");
}

export function scaled(amount: number, percent: number): number {
  return Math.ceil((amount * percent) / 100);
}

export interface Load {
  readonly title: string;
  readonly configurations: readonly Configuration[];
  readonly point: Point;
  /** A round writes this many new keys. Otherwise it uses existing keys, and lasts `--seconds`. */
  readonly newKeys?: number;
  /** The latencies are those of a second client, which reads. */
  readonly hasReader?: boolean;
}

const PLAIN = ["default", "no-save"] as const;
const ONE = { workload: "writes", connections: 1, keys: KEYS } as const;
const MANY = { workload: "writes", connections: 50, keys: KEYS } as const;
const CACHED = { workload: "ttl-writes", connections: 50 } as const;

/** These share warm servers. Those that add data come last, so that they disturb no other. */
export const LOADS = {
  "one-writer": { title: "one writer", configurations: STORES, point: ONE },
  "read-beside-writer": {
    title: "GET beside one writer",
    configurations: STORES,
    point: ONE,
    hasReader: true,
  },
  writes: { title: "SET", configurations: STORES, point: MANY },
  reads: { title: "GET", configurations: PLAIN, point: { ...MANY, workload: "reads" } },
  pipelines: {
    title: "pipelines of 16 SET",
    configurations: STORES,
    point: { ...MANY, pipeline: 16 },
  },
  "read-pipelines": {
    title: "pipelines of 16 GET",
    configurations: PLAIN,
    point: { ...MANY, workload: "pipelined-reads" },
  },
  "hash-pipelines": {
    title: "pipelines of 16 HSET",
    configurations: PLAIN,
    point: { ...MANY, workload: "hset-fields", pipeline: 16 },
  },
  "4kb-overwrites": {
    title: "overwriting 4 KB",
    configurations: PLAIN,
    point: { ...MANY, prefix: "medium", valueBytes: 4_096 },
  },
  "100kb-overwrites": {
    title: "overwriting 100 KB",
    configurations: PLAIN,
    point: { ...MANY, prefix: "large", valueBytes: 102_400, keys: 200 },
  },
  "4kb": {
    title: "new values of 4 KB",
    configurations: STORES,
    point: { ...MANY, valueBytes: 4_096 },
    newKeys: 15_000,
  },
  "100kb": {
    title: "new values of 100 KB",
    configurations: STORES,
    point: { ...MANY, valueBytes: 102_400 },
    newKeys: 600,
  },
  "cache-pipelines": {
    title: "pipelines into a full cache",
    configurations: CACHES,
    point: { ...CACHED, pipeline: 16 },
    newKeys: 96_000,
  },
  "cache-writes": {
    title: "SET into a full cache",
    configurations: CACHES,
    point: CACHED,
    newKeys: 32_000,
  },
} as const satisfies Record<string, Load>;

/** These start servers of their own, on the fast disk, in these configurations. */
const EXPERIMENTS = {
  hashes: { configurations: ["default", "no-save"] },
  "aof-load": { configurations: ["appendonly"] },
  expiry: { configurations: ["default", "no-save"] },
} as const;

export type Experiment = keyof typeof EXPERIMENTS;
type Scenario = keyof typeof LOADS | Experiment;

const SCENARIOS: Record<Scenario, Pick<Load, "configurations">> = { ...LOADS, ...EXPERIMENTS };
const SCENARIO_NAMES = Object.keys(SCENARIOS) as Scenario[];

export const SAME_ARGUMENTS_OPTIONS = {
  configurations: names("--configurations <list>", "for same-arguments", [...STORES, ...CACHES]),
  disks: names("--disks <list>", "for same-arguments", DISKS),
  scenarios: names(
    "--scenarios <list>",
    "for same-arguments",
    SCENARIO_NAMES,
    SCENARIO_NAMES.filter((name) => name !== "expiry"),
  ),
  scale: integer("--scale <percent>", "size of the scenarios' data", [1, 1_000], [100, 10]),
  expiryRate: integer("--expiry-rate <count>", "requests per second in expiry", [10, 1e5], [5_000]),
};

interface Selection {
  readonly configurations: readonly Configuration[];
  readonly disks: readonly Setup["disk"][];
  readonly scenarios: readonly Scenario[];
}

/** What runs in each setup. A server that saves nothing runs only on the fast disk. */
export function planSetups({ configurations, disks, scenarios }: Selection) {
  return configurations
    .flatMap((configuration) => disks.map((disk): Setup => ({ configuration, disk })))
    .filter(({ configuration, disk }) => disk === "fast" || saves(configuration))
    .map((setup) => {
      const chosen = SCENARIO_NAMES.filter(
        (name) =>
          scenarios.includes(name) && SCENARIOS[name].configurations.includes(setup.configuration),
      );
      const loads = chosen.flatMap((name): Load[] => (isExperiment(name) ? [] : [LOADS[name]]));
      return {
        setup,
        loads,
        experiments: setup.disk === "fast" ? chosen.filter(isExperiment) : [],
      };
    })
    .filter(({ loads, experiments }) => loads.length + experiments.length > 0);
}

function isExperiment(name: Scenario): name is Experiment {
  return name in EXPERIMENTS;
}
