/** The ledger of release 0.8 is read in today's format, by single nodes and members alike. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Ledger } from "#server/redis-server/files/ledger.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();

function ledgerWith(contents: object) {
  const directory = newDirectory();
  const path = join(directory, "kvnode.ledger");
  writeFileSync(path, JSON.stringify({ version: 1, dialect: "redis", ...contents }));
  return { path, ledger: new Ledger(directory) };
}

test("an update stores version 2, which keeps the syncs and a member's role", async () => {
  const { path, ledger } = ledgerWith({ own: ["rdb 1"], preserved: ["rdb 0"] });
  // A member records its role only if this is false.
  expect(ledger.contents.wasMember).toBe(false);
  await ledger.update({ wasMember: true });
  expect(JSON.parse(readFileSync(path, "utf8"))).toEqual({
    version: 2,
    dialect: "redis",
    own: ["rdb 1"],
    wasMember: true,
    syncsEachWrite: true,
  });
});

test("the RDB file beside the loaded append-only files counts as kvnode's own", () => {
  const { ledger } = ledgerWith({ own: ["aof 1"], preserved: ["rdb 0", "aof 0"] });
  expect(ledger.contents.own).toEqual(["aof 1", "rdb 0"]);
});

test("a damaged one is refused", () => {
  expect(() => ledgerWith({ own: "rdb 1", preserved: [] })).toThrow("is damaged");
});
