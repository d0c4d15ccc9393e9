import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { bytesOf, toJson } from "#core/entries/formats/value.ts";
import { ManualLeader } from "./manual-leader.ts";

const EDGES = [0n, 2n ** 53n, -(2n ** 53n), 10n ** 15n, 2n ** 63n - 4n, -(2n ** 63n) + 3n];
const int64 = fc.oneof(
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
  fc.tuple(fc.constantFrom(...EDGES), fc.bigInt(-3n, 3n)).map(([edge, by]) => edge + by),
);

test("an increment is exact in 64 bits, and beyond 2^53 reads as a JSON string", async () => {
  const property = fc.property(int64, int64, async (start, by) => {
    const leader = new ManualLeader();
    void leader.redis({ do: "put", key: "n", value: String(start), type: "string" });
    const answer = leader.redis({ do: "increment", key: "n", by: String(by) });
    const { failed, ...result } = (await leader.finish(answer)).results[0] ?? {};
    const total = start + by;
    const overflows = BigInt.asIntN(64, total) !== total;
    expect(failed).toBe(overflows ? "overflow" : undefined);
    expect(bytesOf(leader.replica.get("n") ?? {})).toBe(String(overflows ? start : total));
    if (overflows) return;
    const shown = Number.isSafeInteger(Number(total)) ? Number(total) : String(total);
    expect(JSON.parse(toJson(result).value)).toBe(shown);
  });
  await fc.assert(property, { numRuns: 500 });
});

test("an add over HTTP is refused beyond 2^53, and changes nothing", async () => {
  const leader = new ManualLeader();
  const value = String(Number.MAX_SAFE_INTEGER);
  await leader.finish(leader.http({ do: "put", key: "n", value }));
  await expect(leader.http({ do: "add", key: "n", by: 1 })).rejects.toThrow("would exceed 2^53");
  expect(leader.replica.get("n")?.value).toBe(value);
});
