/** Calls that no listener would make, such as damaged ones, must not harm a real leader. */

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { silentLogger } from "#base/logging/log.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Transaction } from "#core/contracts/requests/transaction.ts";
import { startPartitioned } from "../../../../support/in-process/memory-partitioned.ts";
import { byTier } from "../../../../support/runner/tier.ts";

const key = fc.constantFrom("a", "b", "c");
const count = fc.constantFrom(0, 1, 7, 2 ** 48, Number.MAX_SAFE_INTEGER);
const text = fc.constantFrom("", "1", "-1.5", "1e999", "9".repeat(30), '"x"', "[", "\xff", "1.2");
const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });
const ttlMs = fc.constantFrom(undefined, null, 0, 0.5, 50, 2 ** 48);
const value = { key, value: text, type: fc.constantFrom(undefined, "string", "bytes") };
const does = <const T>(...names: T[]) => fc.constantFrom(...names);

const operation: fc.Arbitrary<Operation> = fc.oneof(
  fc.record({ do: does("get"), key }),
  fc.record({ do: does("delete"), key }),
  fc.record({ do: does("put"), ...value, ttlMs, keepsTtl: fc.boolean() }),
  fc.record({ do: does("append"), ...value, bytesMax: count }),
  fc.record({ do: does("renew"), key, ttlMs: ttlMs.map((ms) => ms ?? null) }),
  fc.record({ do: does("add"), key, by: fc.constantFrom(1, 0.5, -1e300), ttlMs }),
  fc.record({ do: does("increment"), key, by: text }),
  fc.record({ do: does("addDecimal"), key, by: text }),
  fc.record({ do: does("test"), key, is: does("absent", "later"), guards: count }),
);

const transaction: fc.Arbitrary<Transaction> = fc.record({
  conditions: fc.array(
    fc.record({ key, version: maybe(text), value: maybe(text), unchangedSince: maybe(count) }),
    { maxLength: 1 },
  ),
  operations: fc.array(operation, { maxLength: 3 }),
  once: maybe(fc.record({ idempotencyKey: fc.string({ maxLength: 3 }), fingerprint: text })),
  unversioned: fc.boolean(),
  bytesMax: maybe(count),
  partition: maybe(count),
});

test("any transaction gets a result, without a bug at the leader or its followers", async () => {
  const errors: unknown[] = [];
  const logger = { ...silentLogger, error: (...line: unknown[]) => void errors.push(line) };
  const cluster = await startPartitioned({ workers: 3, partitions: 1, logger });
  const primary = cluster.primaryOf("a");
  const forward = cluster.forwardFor(cluster.otherThan(primary).worker.node);
  const kinds = new Set<string>();
  const numRuns = byTier({ quick: 1_000, all: 4_000 });
  for (const asked of await fc.sample(transaction, { numRuns, seed: 1 })) {
    kinds.add((await cluster.outcome(forward.execute(primary.address, asked))).kind);
    expect({ asked, errors }).toEqual({ asked, errors: [] });
  }
  // A transaction that does not decode closes its link, and is lost.
  expect(kinds).toEqual(new Set(["answer", "error", "lost"]));
  await cluster.clock.advance(1_000);
  expect(cluster.primaryOf("a")).toBe(primary);
  expect(primary.service.counters?.().pendingWrites).toBe(0);
});
