/** The shortcuts of commands that build or search a large collection. */
import { expect, spyOn, test } from "bun:test";
import { randomBelow } from "#base/random.ts";
import { Records } from "#core/entries/store/records.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { times } from "../../../redis/wire.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { RedisLeader } from "./redis-leader.ts";

async function decodedKeys(work: () => Promise<unknown>) {
  const spy = spyOn(Records.prototype, "key");
  try {
    await work();
    return spy.mock.calls.length;
  } finally {
    spy.mockRestore();
  }
}

test("the next commands of a request find the members that it has just stored", async () => {
  const leader = new RedisLeader();
  await leader.run(["ZADD", "z", ...times(300, (at) => [`${at}`, `m${at}`]).flat()]);
  const stores = ["ZUNIONSTORE a 1 z", "COPY a b", "ZRANGESTORE c z 0 199"];
  const changes = ["ZREM c m150", "ZINCRBY a 1 m200", "ZADD b 7 m299 8 new"];
  expect(await leader.run(...stores, ...changes, "ZSCORE a m200")).toBe("$3\r\n201\r\n");
  for (const [key, size] of Object.entries({ a: 300, b: 301, c: 199 })) {
    expect(await leader.run(`ZCARD ${key}`)).toBe(`:${size}\r\n`);
    expect(await leader.run(`ZCOUNT ${key} -inf +inf`)).toBe(`:${size}\r\n`);
  }
  const keys = leader.batches.at(-1)?.map(({ key }) => key) ?? [];
  expect(new Set(keys).size).toBe(keys.length);
});

test.each([0, 1])("a search decodes few keys of long elements (%d chunks)", async (chunks) => {
  const leader = new RedisLeader();
  const long = times(500, (at) => `${at}`.padEnd(300, "."));
  await leader.run(["RPUSH", "l", ...long, ...times(10 * chunks, String), ...long]);
  for (const line of ["LREM l 0 absent", "LPOS l absent RANK -1", `LPOS l ${"x".repeat(300)}`]) {
    expect(await decodedKeys(() => leader.run(line))).toBeLessThan(30);
  }
});

test("searches agree with an array where chunks and single elements alternate", async () => {
  const random = createSeededRandom(SEED);
  const below = (limit: number) => randomBelow(random, limit);
  const element = (isLong: boolean) => `${below(8)}`.padEnd(isLong ? 300 : 1, ".");
  const leader = new RedisLeader();
  const model = times(80, (run) => times(1 + below(6), () => element(run % 2 === 0))).flat();
  await leader.run(["RPUSH", "l", ...model]);
  for (let round = 0; round < 100; round++) {
    const [index, written] = [below(model.length), element(below(2) === 0)];
    model[index] = written;
    const [value, searched, isBackward] = [element(round % 4 < 2), 1 + below(300), round % 2 > 0];
    const ranks = isBackward ? [...model.keys()].reverse() : [...model.keys()];
    const found = ranks.slice(0, searched).filter((rank) => model[rank] === value);
    const search = `LPOS l ${value} RANK ${isBackward ? -1 : 1} COUNT 0 MAXLEN ${searched}`;
    expect(await leader.run(`LSET l ${index} ${written}`, search)).toBe(
      `*${found.length}\r\n${found.map((rank) => `:${rank}\r\n`).join("")}`,
    );
  }
});
