/** The random requests of the hot-key clients. */

import type { Random } from "#base/random.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Transaction } from "#core/contracts/requests/transaction.ts";
import type { PresentValue } from "#core/entries/formats/value.ts";
import { between, chance, pick } from "../draw.ts";
import type { HotKeyParameters } from "../parameters.ts";

export const HOT_KEYS = ["h0", "h1"] as const;

/** Longer than any run, so that the model needs no clock. */
const TTL_MS = 24 * 3_600_000;

/** Where doubles stop being exact, and where 64 bits end. */
const LIMITS = [2n ** 53n, -(2n ** 53n), 2n ** 63n, -(2n ** 63n)];

export interface Drawing {
  readonly random: Random;
  readonly parameters: HotKeyParameters;
  /** Returns the newest version of the key that any client was told. */
  versionOf(key: string): string | undefined;
}

/** Most requests are `unversioned`, as on the Redis port. The others are like those of HTTP. */
export function drawTransaction(drawing: Drawing): Transaction {
  const { random, parameters } = drawing;
  const drawKey = () => HOT_KEYS[between(random, 0, parameters.keys - 1)] as string;
  const unversioned = !chance(random, parameters.versionedShare);
  const key = drawKey();
  if (chance(random, parameters.versionedShare / 2)) {
    const version = drawing.versionOf(key);
    const condition = version === undefined ? { key, exists: false } : { key, version };
    return { conditions: [condition], operations: [drawOperation(drawing, key)], unversioned };
  }
  const operations = [drawOperation(drawing, key)];
  if (chance(random, 0.3)) {
    operations.push(drawOperation(drawing, drawKey()));
  }
  return { conditions: [], operations, unversioned };
}

function drawOperation({ random, parameters }: Drawing, key: string): Operation {
  if (chance(random, parameters.replaceShare)) {
    const put: Operation = { do: "put", key, ...drawValue(random) };
    const digit = String(between(random, 0, 9));
    return pick<Operation>(random, [
      put,
      put,
      { ...put, ttlMs: TTL_MS },
      { ...put, keepsTtl: true },
      { do: "delete", key },
      { do: "append", key, value: digit, type: "string", bytesMax: 1_000_000 },
    ]);
  }
  if (chance(random, 0.25)) {
    return { do: "get", key };
  }
  const by = chance(random, 0.05) ? drawNearLimit(random) : between(random, -3, 9);
  return { do: "increment", key, by: String(by) };
}

/** Mostly numbers, so that increments succeed. */
function drawValue(random: Random): PresentValue {
  const number = String(chance(random, 0.5) ? drawNearLimit(random) : between(random, 0, 999));
  if (chance(random, 0.85)) {
    // A failed precondition reports the parsed value, which would round a large JSON number.
    const json = Number.isSafeInteger(Number(number)) ? number : `"${number}"`;
    return pick<PresentValue>(random, [{ value: number, type: "string" }, { value: json }]);
  }
  return pick<PresentValue>(random, [
    { value: number, type: "bytes" },
    { value: `\xff\x00${number}`, type: "string" },
    { value: `caf\xc3\xa9"${number}`, type: "string" },
  ]);
}

/** A 64-bit integer that a few increments can move across a limit. */
function drawNearLimit(random: Random): bigint {
  const limit = pick(random, LIMITS);
  const distance = BigInt(between(random, 1, 20));
  return limit > 0n ? limit - distance : limit + distance;
}
