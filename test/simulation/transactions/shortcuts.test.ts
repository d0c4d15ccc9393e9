/**
 * The clients of this folder find the mistakes that concern them, by seeds. A seed does the same
 * each time; how many are needed changes with what nodes send.
 */
import { expect, test } from "bun:test";
import { SOON_FOUND } from "./soon-found.ts";

const MAIN = `${import.meta.dir}/../main.ts`;
const SEEDS_MAX = 300;

test.each(SOON_FOUND)("the simulator finds %s", async (shortcut) => {
  const program = Bun.spawn(
    [process.execPath, MAIN, "--shortcut", shortcut, "--runs", String(SEEDS_MAX), "--workers", "1"],
    { stdout: "pipe", stderr: "inherit" },
  );
  const printed = await new Response(program.stdout).text();
  expect(printed).toMatch(new RegExp(`^${shortcut}: found after \\d+ seeds$`, "m"));
  expect(await program.exited).toBe(0);
});
