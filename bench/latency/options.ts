/** The options of `bench:latency`. */
import { asIs, common, flag, integer, names, optional } from "../runner/options.ts";
import { SCENES, type SceneName } from "./scenes.ts";

export const SETUPS = {
  "one-memory": { followers: 0, onDisk: false },
  "one-disk": { followers: 0, onDisk: true },
  "three-memory": { followers: 2, onDisk: false },
  "three-disk": { followers: 2, onDisk: true },
} as const;

export type SetupName = keyof typeof SETUPS;

const RATES = [10, 100_000] as const;

export const OPTIONS = {
  setups: names("--setups <list>", "nodes and storage", Object.keys(SETUPS) as SetupName[]),
  scenes: names("--scenes <list>", "scenes to run", Object.keys(SCENES) as SceneName[]),
  keys: integer("--keys <count>", "keys in the store", [1_000, 1e7], [2_000_000, 50_000]),
  seconds: common.seconds("the longest measurement of a scene", 4, 1),
  rate: integer("--rate <count>", "requests per second for one node", RATES, [5_000]),
  groupRate: integer("--group-rate <count>", "the same for three nodes", RATES, [1_000]),
  executable: optional("--executable <file>", "measure this kvnode, not the current build", asIs),
  redis: common.redis("the Redis server"),
  disk: common.disk(),
  quick: flag("--quick", "use fewer keys and shorter scenes"),
  out: common.out("output directory", "bench/out/latency"),
};
