/** Scans of collections from before feature level 8, whose name hashes change with each rewrite. */
import { expect, spyOn, test } from "bun:test";
import { PendingMembers } from "#core/engine/collections/pending-members.ts";
import { expectAllIn, KEPT_IN, namesOf, scanAll } from "../../../redis/scanning.ts";
import { toOldId } from "../../../support/data/old-collection-id.ts";
import { RedisLeader } from "./redis-leader.ts";

const COPY = "SUNIONSTORE set set";

/** Runs a command whose new collections get the IDs of the releases before 1.0.0-rc.3. */
async function runWithOldIds(leader: RedisLeader, line: string): Promise<void> {
  const { newId } = PendingMembers.prototype;
  using _ = spyOn(PendingMembers.prototype, "newId").mockImplementation(function (
    this: PendingMembers,
    type,
  ) {
    return toOldId(newId.call(this, type));
  });
  await leader.run(line);
}

/** Scans a set with an old ID, which is copied before each page but the first. */
async function scanBesideCopies(names: readonly string[], id: string, keep = KEPT_IN.string) {
  const leader = new RedisLeader();
  await runWithOldIds(leader, `SADD set ${names.join(" ")}`);
  return scanAll(async (cursor, page) => {
    if (page > 0) await (id === "a new" ? leader.run(COPY) : runWithOldIds(leader, COPY));
    return leader.run(`SSCAN set ${cursor} COUNT 200`);
  }, keep);
}

test.each(["an old", "a new"])(
  "a scan starts over if its set is rewritten with %s ID",
  async (id) => {
    const names = namesOf(600);
    for (const keep of [KEPT_IN.string, KEPT_IN.int32]) {
      expectAllIn(await scanBesideCopies(names, id, keep), names);
    }
  },
);

test("a scan that can't start over with a single page is refused", async () => {
  await expect(scanBesideCopies(namesOf(25_001), "an old")).rejects.toThrow("start again at 0");
});
