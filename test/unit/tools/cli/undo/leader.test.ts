import { expect, test } from "bun:test";
import { RESET } from "#core/contracts/api/backup.ts";
import { bridged } from "#tools/cli/undo/leader.ts";
import { News } from "#tools/cli/undo/news.ts";
import { Plan } from "#tools/cli/undo/plan.ts";
import { CUT, keysIn, mark, put, written } from "../archive/archives.ts";

const FUTURE_MS = 2 * Date.now();
const LAST = { at: FUTURE_MS + 1, position: "p.9" };

async function* base() {
  yield { lines: [RESET, put("based")], mark: LAST };
}

/** An archive that has been opened before its writer has stored these lines. */
async function grownBy(...lines: string[]) {
  const old = [put("old"), mark(1_000)];
  const [{ store, open }, grown] = await Promise.all([written(old), written([...old, ...lines])]);
  const archive = await open();
  for (const [name, bytes] of grown.store.files) store.files.set(name, bytes);
  return archive;
}

test("a base of the leader follows what a running writer has stored meanwhile", async () => {
  const archive = await grownBy(CUT, put("unread"), mark(FUTURE_MS));
  expect(await keysIn(bridged(base(), archive))).toEqual(["unread", "reset", "based"]);
  using plan = await Plan.of(
    { before: () => [], within: () => [], end: archive.end.mark },
    { prefix: "" },
  );
  await new News(plan, bridged(base(), archive)).nextMark();
  expect(plan.mark).toBe(LAST);
});

test("a base of the leader may hide deletes if the writer has stopped", async () => {
  expect(await Array.fromAsync(bridged(base(), await grownBy()))).toEqual(
    await Array.fromAsync(base()),
  );
});
