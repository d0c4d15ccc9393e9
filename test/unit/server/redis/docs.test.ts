import { expect, test } from "bun:test";
import { commandsTable } from "../../../../scripts/doc-tables.ts";

test("docs/redis/protocol.md has the table of commands", async () => {
  const page = await Bun.file(`${import.meta.dir}/../../../../docs/redis/protocol.md`).text();
  expect(page).toContain(commandsTable());
});
