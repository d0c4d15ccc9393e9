/**
 * Generates the requests of a workload. Each request depends only on its index, so every server
 * gets the same sequence, and the index of a recorded row identifies its request.
 */
import { partitionOf } from "#core/contracts/protocol/placement.ts";
import type { Route, WorkloadSpec } from "./load-spec.ts";
import type { Operation, Protocol } from "./protocol.ts";

const KEY_DIGITS = 8;
const HASH_RANGE = 2 ** 32;

/** Keys with the same prefix have the same length. */
export function keyOf(number: number, prefix = "key"): string {
  return `${prefix}-${String(number).padStart(KEY_DIGITS, "0")}`;
}

/** A string of the given length that differs from key to key. */
export function valueFor(number: number, bytes: number): string {
  return `${number}-`.padEnd(bytes, "x").slice(0, bytes);
}

/** A JSON document of the given length. Like a web session, it has many short, quoted fields. */
export function documentFor(number: number, bytes: number): string {
  let text = `{"user":${number}`;
  for (let field = 0; text.length < bytes - 40; field++) text += `,"field${field}":"value${field}"`;
  return `${`${text},"note":"`.padEnd(bytes - 2, "x")}"}`;
}

/** The index of the target that a request goes to in a partitioned cluster. */
export function targetFor(
  route: Route,
  { primary, turn, targets }: { primary: number; turn: number; targets: number },
): number {
  if (route === "direct" || targets === 1) return primary;
  return route === "any" ? turn % targets : (primary + 1 + (turn % (targets - 1))) % targets;
}

/** A workload with all its requests encoded in advance. */
export class Workload {
  readonly #spec: WorkloadSpec;
  readonly #targets: number;
  /** A request reads if the hash of its index is below this value. */
  readonly #readsBelow: number;
  readonly #writes: readonly Uint8Array[];
  readonly #reads: readonly Uint8Array[];
  /** By key number; empty without routing. */
  readonly #primaries: readonly number[];

  constructor(spec: WorkloadSpec, { protocol, targets }: { protocol: Protocol; targets: number }) {
    const { keys, prefix, pipeline = 1, readShare = 0, routing } = spec;
    this.#spec = spec;
    this.#targets = targets;
    this.#readsBelow = spec.fill ? 0 : readShare * HASH_RANGE;
    const stride = spec.fill ? pipeline : 1;
    const encodeAll = (toOperation: (number: number) => Operation) =>
      Array.from({ length: Math.ceil(keys / stride) }, (_, index) => {
        const first = index * stride;
        const rest = Array.from({ length: pipeline - 1 }, (_, at) => (first + at + 1) % keys);
        return protocol.encode(toOperation(first), ...rest.map(toOperation));
      });
    const read = (number: number): Operation => ({ kind: "get", key: keyOf(number, prefix) });
    this.#writes = this.#readsBelow < HASH_RANGE ? encodeAll((each) => writeOf(spec, each)) : [];
    this.#reads = this.#readsBelow > 0 ? encodeAll(read) : [];
    const primaries = routing?.primaries ?? [];
    this.#primaries = Array.from({ length: routing ? keys : 0 }, (_, number) => {
      return primaries[partitionOf(keyOf(number, prefix), primaries.length)] ?? 0;
    });
  }

  /** Whether the request with this index is a read. */
  reads(index: number): boolean {
    return this.#readsBelow > 0 && hash(index) < this.#readsBelow;
  }

  request(index: number): Uint8Array {
    const all = this.reads(index) ? this.#reads : this.#writes;
    return all[this.#keyNumber(index)] ?? new Uint8Array();
  }

  /** The index of the request's target. */
  target(index: number): number {
    const { routing, reads } = this.#spec;
    const targets = this.#targets;
    if (routing === undefined) return reads === "spread" && this.reads(index) ? index % targets : 0;
    const primary = this.#primaries[this.#keyNumber(index)] ?? 0;
    return targetFor(routing.route, { primary, turn: index, targets });
  }

  #keyNumber(index: number): number {
    return this.#spec.fill ? index : hash(~index) % this.#spec.keys;
  }
}

function writeOf(spec: WorkloadSpec, number: number): Operation {
  const { prefix, valueBytes, json, ttlSeconds, firstKey = 0 } = spec;
  const key = keyOf(spec.scattered ? hash(firstKey + number) : firstKey + number, prefix);
  if (spec.increment) return { kind: "increment", key };
  const value = (json ? documentFor : valueFor)(number, valueBytes);
  return { kind: "put", key, value, json, ttlSeconds };
}

/** A 32-bit hash of a number: the finalizer of MurmurHash3 (A. Appleby). */
function hash(number: number): number {
  let bits = number | 0;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
