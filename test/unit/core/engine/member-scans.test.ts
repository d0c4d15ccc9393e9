/** Scans of collections from before feature level 8, whose slots change with each rewrite. */
import { expect, test } from "bun:test";
import { expectAllIn, KEPT_IN, namesOf, scanAll } from "../../../redis/scanning.ts";
import { RedisLeader } from "./redis-leader.ts";

const COPY = "SUNIONSTORE set set";

/** Scans a set from level 7, which is copied at `level` before each page but the first. */
async function scanBesideCopies(names: readonly string[], level: number, keep = KEPT_IN.string) {
  const leader = new RedisLeader();
  leader.featureLevel = 7;
  await leader.run(`SADD set ${names.join(" ")}`);
  leader.featureLevel = level;
  return scanAll(async (cursor, page) => {
    if (page > 0) await leader.run(COPY);
    return leader.run(`SSCAN set ${cursor} COUNT 200`);
  }, keep);
}

test.each([7, 8])("a scan starts over if its set is rewritten at level %d", async (level) => {
  const names = namesOf(600);
  for (const keep of [KEPT_IN.string, KEPT_IN.int32]) {
    expectAllIn(await scanBesideCopies(names, level, keep), names);
  }
});

test("a scan that can't start over with a single page is refused", async () => {
  await expect(scanBesideCopies(namesOf(25_001), 7)).rejects.toThrow("start again at 0");
});
