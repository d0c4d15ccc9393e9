/** The stories page in a real browser. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import type { Classic, Story } from "../../src/console/stories/story.ts";
import told from "../../src/console/stories/told.json";
import { exportPage } from "../simulation/stories/export-page.ts";
import { hasBrowser } from "../support/browser.ts";
import { consoleOpener, expectAccessible, pressByKeyboard } from "../support/console.ts";
import { type Group, startGroup } from "../support/kvnode-process.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";

const ALL = told as unknown as readonly (Story | Classic)[];
const storyOf = (name: string) => ALL.find((each) => each.name === name) as Story;
const FIRST = ALL[0] as Classic;
const newDirectory = temporaryDirectories();

const shows = (page: Page, text = "") => page.getByRole("status").getByText(text).waitFor();
const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });

/** The URL fragment of each run, and the texts that each of its steps must show. */
const RUNS = ALL.flatMap((story) => {
  const runs = Object.entries({ mistake: story.withBug, correct: story.withoutBug });
  return runs.flatMap(([version, run]) => {
    const texts = run?.steps.map(({ text }) => [text]);
    if (story.withBug === undefined) texts?.at(-1)?.push(story.takeaway);
    return texts === undefined ? [] : [[`#${story.name}/${version}`, texts]];
  });
});

/** Visits every step within one task of the page, so that the browser need not paint them. */
const VISIT_ALL = `(async () => {
  const problems = [];
  const setUrl = history.replaceState.bind(history, null, "");
  // Each change of the URL is reported to the test, which is slow.
  history.replaceState = () => {};
  for (const [hash, steps] of ${JSON.stringify(RUNS)}) {
    setUrl(hash);
    dispatchEvent(new Event("hashchange"));
    for (const [step, texts] of steps.entries()) {
      // Preact renders in microtasks, and again once it has measured the diagram.
      for (let turn = 0; turn < 10; turn++) await undefined;
      const report = (what) => problems.push(hash + "/" + (step + 1) + " " + what);
      const shown = document.querySelector("[role=status]").textContent.replaceAll("\\u00a0", " ");
      if (!texts.every((text) => shown.includes(text))) report("shows " + shown);
      for (const box of document.querySelectorAll("html, .narration, .room")) {
        const fits = box.scrollHeight <= box.clientHeight && box.scrollWidth <= box.clientWidth;
        if (!fits) report("scrolls " + (box.className || "the page"));
      }
      for (const part of document.querySelectorAll(".diagram, .controls, .caption")) {
        const { top, bottom, height } = part.getBoundingClientRect();
        if (top < 0 || bottom > innerHeight || height === 0) report("hides a part");
      }
      const right = new KeyboardEvent("keydown", { key: "ArrowRight", bubbles: true });
      document.body.dispatchEvent(right);
    }
  }
  return problems;
})()`;

describe.skipIf(!hasBrowser)("the stories", () => {
  const open = consoleOpener();
  let group: Group;
  const openStories = (hash = "") => open(`${group.leader.url}/stories${hash}`);

  beforeAll(async () => {
    group = await startGroup({ followers: 0 });
  });
  afterAll(() => group.stop());

  test("show every step of every run at 1280 × 800 without scrolling", async () => {
    const page = await openStories();
    expect(RUNS.length).toBeGreaterThan(50);
    expect(await page.evaluate<string[]>(VISIT_ALL)).toEqual([]);
  });

  test("open by bug ID, and lead from the violation to the bug and its fix", async () => {
    const { name, slip, takeaway, withoutBug } = storyOf("unfenced-leader");
    const page = await openStories("#no-fence");
    await page.keyboard.press("End");
    await shows(page, "Guarantee violated");
    await expectAccessible(page);
    await pressByKeyboard(page, button(page, "Back to the bug"));
    await shows(page, `Here is the bug. ${slip}`);
    await page.keyboard.press("End");
    await pressByKeyboard(page, button(page, "Replay without the bug"));
    await page.keyboard.press("ArrowRight");
    await shows(page, takeaway);
    await page.getByRole("slider").fill(String(withoutBug.steps.length));
    await shows(page, "All guarantees held");
    expect(new URL(page.url()).hash).toBe(`#${name}/correct/${withoutBug.steps.length}`);
    await page.keyboard.press("m");
    await page.getByRole("button", { name: "With the bug", pressed: true }).waitFor();
    await pressByKeyboard(page, button(page, "Without the bug"));
    await page.getByRole("button", { name: "Without the bug", pressed: true }).waitFor();
  });

  test("end the quorum-0 story with the lost write in red, and name the book", async () => {
    const page = await openStories();
    await button(page, storyOf("monotonic-reads").title).click();
    await page.keyboard.press("ArrowDown");
    await page.getByRole("article").getByText(storyOf("quorum-of-none").title).waitFor();
    await page.keyboard.press("End");
    await shows(page, "The write k0 = w1 is lost, although it was acknowledged.");
    expect(await page.getByRole("status").getAttribute("class")).toContain("caption-bad");
    expect(await page.getByRole("article").innerText()).toContain(
      "Martin Kleppmann, Designing Data-Intensive Applications, first edition, chapter 5",
    );
  });

  test("play to the end, pause, and step", async () => {
    const { steps } = FIRST.withoutBug;
    const page = await openStories();
    await page.clock.install();
    await page.clock.pauseAt(Date.now() + 3_600_000);
    await page.getByLabel("Speed").selectOption("4");
    await pressByKeyboard(page, button(page, "Play"));
    await page.clock.runFor(600);
    await shows(page, steps[1]?.text);
    await pressByKeyboard(page, button(page, "Pause"));
    await page.clock.runFor(60_000);
    await pressByKeyboard(page, button(page, "Next step"));
    await shows(page, steps[2]?.text);
    await button(page, "Previous step").click();
    await shows(page, steps[1]?.text);
    await button(page, "First step").click();
    await shows(page, steps[0]?.text);
    await page.getByRole("heading", { level: 1 }).click();
    await page.keyboard.press("Space");
    for (const _ of steps) await page.clock.runFor(600);
    await shows(page, FIRST.takeaway);
    expect(await button(page, "Play").count()).toBe(1);
  });

  test("open at the step in the URL, work on a phone, and link to the console", async () => {
    const { name, withoutBug } = storyOf("read-of-the-replaced");
    const page = await openStories(`#${name}/correct/5`);
    await shows(page, withoutBug.steps[4]?.text);
    await expectAccessible(page);
    await page.setViewportSize({ width: 390, height: 800 });
    await page.getByRole("combobox", { name: "Story" }).selectOption(FIRST.name);
    await shows(page, FIRST.withoutBug.steps[0]?.text);
    expect(await page.getByRole("link", { name: /console/ }).getAttribute("href")).toBe("/");
  });

  test("work from a local folder", async () => {
    const folder = newDirectory();
    await exportPage(folder);
    // The opener reports requests to other origins, and a file has no origin.
    const page = await (await openStories()).context().newPage();
    await page.goto(`${pathToFileURL(join(folder, "index.html"))}#no-fence/mistake/99`);
    await shows(page, "Guarantee violated");
    expect(await page.evaluate<number>("document.images[0].naturalWidth")).toBeGreaterThan(0);
    expect(await page.getByRole("link").count()).toBe(0);
  });
});
