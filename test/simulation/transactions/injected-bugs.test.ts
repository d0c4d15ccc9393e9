/**
 * The clients detect the injected bugs in transactions, read barriers and the engine with random
 * seeds. Each seed is deterministic, but the number needed changes whenever the nodes' messages do.
 */
import { expect, test } from "bun:test";
import { QUICKLY_FOUND } from "./quickly-found.ts";

const MAIN = `${import.meta.dir}/../main.ts`;
const SEEDS_MAX = 300;

test.each(QUICKLY_FOUND)("the simulator detects %s", async (bug) => {
  const program = Bun.spawn(
    [process.execPath, MAIN, "--shortcut", bug, "--runs", String(SEEDS_MAX), "--workers", "1"],
    { stdout: "pipe", stderr: "inherit" },
  );
  const printed = await new Response(program.stdout).text();
  expect(printed).toMatch(new RegExp(`^${bug}: found after \\d+ seeds$`, "m"));
  expect(await program.exited).toBe(0);
});
