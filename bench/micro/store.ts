/** Replica operations by key count. None of them should get much slower with more keys. */
import { bench, do_not_optimize, group } from "mitata";
import type { Entry } from "#core/entries/formats/entry.ts";
import { Replica } from "#core/entries/replica.ts";

const KEY_COUNTS = [1_000, 10_000, 100_000, 1_000_000];
const VALUE_BYTES = 100;
/** Created in advance, so that their creation is not measured. */
const ENTRIES = 4_096;
const PAGE = 100;
const PAGE_BUDGET = 16_384;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A newly allocated string, like one parsed from a request. */
function fresh(text: string): string {
  return decoder.decode(encoder.encode(text));
}

function keyAt(at: number): string {
  return fresh(`key-${String(at).padStart(7, "0")}`);
}

/** Deterministically spreads consecutive numbers over all keys. */
function scattered(at: number, below: number): number {
  return (Math.imul(at, 0x9e3779b1) >>> 0) % below;
}

export function benchStore(): void {
  for (const keys of KEY_COUNTS) {
    group(`a replica of ${keys} keys`, () => benchReplica(keys));
  }
}

function benchReplica(keys: number): void {
  const replica = new Replica();
  const value = JSON.stringify("x".repeat(VALUE_BYTES - 2));
  let sequence = 0;
  const put = (key: string, text: string) => {
    sequence += 1;
    const entry: Entry = { key, value: text, epoch: 1, sequence };
    return replica.apply(entry);
  };
  for (let at = 0; at < keys; at++) {
    put(keyAt(at), value);
  }
  const names = Array.from({ length: ENTRIES }, (_, at) => keyAt(scattered(at, keys)));
  const values = names.map(() => fresh(value));
  const others = names.map((_, at) => fresh(value.slice(0, (at * 37) % VALUE_BYTES)));
  let turn = 0;
  const next = () => {
    turn = (turn + 1) % ENTRIES;
    return turn;
  };
  const pick = (texts: readonly string[], at: number) => texts[at] as string;
  bench("overwrite with a value of the same length", () => {
    const at = next();
    put(pick(names, at), pick(values, at));
  });
  bench("overwrite with a value of another length", () => {
    const at = next();
    put(pick(names, at), pick(others, (at * 31 + sequence) % ENTRIES));
  });
  bench("insert and remove a key", () => {
    const key = `${pick(names, next())}/`;
    put(key, value);
    replica.forget(key);
  });
  bench("get", () => do_not_optimize(replica.get(pick(names, next()))));
  bench(`list ${PAGE} keys from a random key`, () => {
    const after = pick(names, next());
    do_not_optimize(replica.walk({ prefix: "", after }).take(PAGE).toArray());
  });
  bench("read a 16 KiB catch-up page", () => {
    const from = scattered(next(), sequence);
    do_not_optimize(replica.above(from, Number.POSITIVE_INFINITY, PAGE_BUDGET));
  });
}
