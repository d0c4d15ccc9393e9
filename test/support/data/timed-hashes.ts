/** Hashes with field TTLs, up to the limits for packing. Redis keeps each in a listpack. */
import { times } from "../../redis/wire.ts";
import { runCommands } from "./redis-dataset.ts";

const HOUR_MS = 3_600_000;
/** A whole hour in the year 2100. */
const FAR_MS = 4_102_444_800_000;

interface Shape {
  readonly size: number;
  /** The length of each name and each value. */
  readonly length: number;
  /** The hour after FAR_MS at which the field expires. */
  hourOf(at: number): number | undefined;
}

const SHAPES: Readonly<Record<string, Shape>> = {
  one: { size: 100, length: 3, hourOf: (at) => (at === 50 ? 0 : undefined) },
  equal: { size: 512, length: 6, hourOf: () => 0 },
  mixed: { size: 512, length: 3, hourOf: (at) => (at % 3 === 0 ? undefined : at % 7) },
  wide: { size: 96, length: 32, hourOf: (at) => at },
};

export const TIMED_HASHES = Object.keys(SHAPES);

export async function addTimedHashes(port: number): Promise<void> {
  for (const [key, { size, length, hourOf }] of Object.entries(SHAPES)) {
    const names = times(size, (at) => `${size - at}`.padStart(length, "f"));
    const expiries = names.flatMap((name, at) => {
      const hour = hourOf(at);
      if (hour === undefined) return [];
      return [["HPEXPIREAT", key, FAR_MS + hour * HOUR_MS, "FIELDS", 1, name]];
    });
    await runCommands(port, [["HSET", key, ...names.flatMap((name) => [name, name])], ...expiries]);
  }
}

/** The fields of each hash in their order, with their values and their times in whole hours. */
export async function timedHashesAt(port: number): Promise<string[][]> {
  const hashes: string[][] = [];
  for (const key of TIMED_HASHES) {
    const [names] = (await runCommands(port, [["HKEYS", key]])) as [string[]];
    const [values, endsMs] = (await runCommands(port, [
      ["HVALS", key],
      ["HPEXPIRETIME", key, "FIELDS", names.length, ...names],
    ])) as [string[], number[]];
    const hours = endsMs.map((ms) => (ms < 0 ? "never" : Math.round(ms / HOUR_MS)));
    hashes.push(names.map((name, at) => `${name} ${values[at]} ${hours[at]}`));
  }
  return hashes;
}

export async function memoryOfTimedHashes(port: number): Promise<number[]> {
  const commands = TIMED_HASHES.map((key) => ["MEMORY", "USAGE", key]);
  return (await runCommands(port, commands)) as number[];
}
