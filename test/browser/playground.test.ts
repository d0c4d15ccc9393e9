/** The playground in real browsers, opened from a file. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { CHALLENGES } from "#playground/course/challenges/course.ts";
import { gzippedPlayground } from "#server/http/pages/playground-file.ts";
import { run } from "../playground/random-moves.ts";
import { hasBrowser } from "../support/browser/browser.ts";
import { consoleOpener, expectAccessible, pressByKeyboard } from "../support/browser/console.ts";
import { buttonOf, clickMoves, playgroundFile } from "../support/browser/playground.ts";
import { ENGINES, hasEngine, runIn } from "./engines.ts";

const urlOf = playgroundFile();
const brokenLights = (page: Page) => page.locator(".is-broken strong").allTextContents();

for (const engine of ENGINES) {
  test.if(hasEngine(engine))(`50 sessions and all stories match in Bun and ${engine}`, async () => {
    const seeds = Array.from({ length: 50 }, (_, at) => at + 1);
    const entry = join(import.meta.dir, "../playground/random-moves.ts");
    expect(await runIn<string[]>(engine, entry, seeds)).toEqual(run(seeds));
  });
}

test.if(hasEngine("firefox"))("the page works in Firefox, and saves a solution", async () => {
  const html = await Bun.file(new URL(urlOf())).text();
  const entry = join(import.meta.dir, "playground-in-frame.ts");
  expect(await runIn<string[]>("firefox", entry, html)).toEqual([
    "Repaired.",
    `1 of ${CHALLENGES.length} repaired`,
    expect.stringContaining("the leader C had no x"),
    "50 ms",
  ]);
});

test("the file is below 500 KB with gzip", async () => {
  expect((await gzippedPlayground()).byteLength).toBeLessThan(500_000);
});

describe.if(hasBrowser)("the page", () => {
  const open = consoleOpener();

  test("its first suggestion works by keyboard, replays from its link, and is undone", async () => {
    const page = await open(urlOf());
    await pressByKeyboard(page, buttonOf(page, "Hold").last());
    await pressByKeyboard(page, buttonOf(page, "Play"));
    await pressByKeyboard(page, page.locator('[data-move="read 1 C x local"]'));
    expect(await brokenLights(page)).toEqual(["Read your writes", "Linearizability"]);
    expect(await page.locator(".says.proof").allTextContents()).toContain("no x");
    await expectAccessible(page);
    await page.waitForURL(/read/);
    await page.reload();
    await pressByKeyboard(page, buttonOf(page, "store x = 1"));
    expect(await page.getByRole("dialog").textContent()).toContain('"type": "entries"');
    await page.keyboard.press("Escape");
    expect(await page.getByRole("alert").count()).toBe(0);
    await pressByKeyboard(page, buttonOf(page, "Undo"));
    expect(await brokenLights(page)).toEqual([]);
    await pressByKeyboard(page, page.getByRole("slider"), "End");
    expect(await brokenLights(page)).toHaveLength(2);
  });

  test("with motion, Play goes on by itself until the client has its reply", async () => {
    const page = await open(urlOf(), { reducedMotion: "no-preference" });
    await buttonOf(page, "Play").click();
    await page.getByText("None.", { exact: true }).waitFor();
    expect(await page.locator(".says").allTextContents()).toContain("OK, version 1");
  });

  test("a link of /stories opens its step, where the learner takes over", async () => {
    const page = await open(urlOf("replication-lag/correct/2"));
    await page.getByText("1 of").waitFor();
    await expectAccessible(page);
    await buttonOf(page, "Take over").click();
    await clickMoves(page, "crash A");
    expect(await page.locator(".is-crashed strong").textContent()).toBe("A");
  });

  test("on a phone, no bar covers the newest events of a story or a replay link", async () => {
    const page = await open(urlOf("no-fence/bug/2"), { viewport: { width: 390, height: 700 } });
    const expectUncovered = async (bar: string) => {
      const { y = NaN, height = NaN } = (await page.locator(".sheet").boundingBox()) ?? {};
      const { y: barY = NaN } = (await page.locator(bar).boundingBox()) ?? {};
      expect(y + height).toBeWithin(100, barY + 1);
    };
    for (const step of [1, 2, 3, 4]) {
      await page.getByText(`Step ${step} of 4`).waitFor();
      await expectUncovered(".telling");
      await page.locator(".telling .strong").click();
    }
    await page.goto(urlOf("play"));
    await buttonOf(page, "Play").click();
    await page.waitForURL(/check=/);
    const link = page.url();
    await page.goto("about:blank");
    await page.goto(link);
    await expectUncovered(".time");
  });

  test.each([
    ["is damaged", "moves=<img src=x>"],
    ["is longer", `moves=${"wait;".repeat(10_000)}`],
    ["is from another version", "challenge=1&moves=quorum+2"],
    ["no longer replays", "check=0&moves=wait"],
  ])("it says that a link %s", async (problem, fragment) => {
    const page = await open(urlOf(fragment));
    expect(await page.getByRole("alert").textContent()).toContain(problem);
  });
});
