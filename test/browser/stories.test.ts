/** The stories page in a real browser. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { Browser, Page } from "playwright-core";
import { type Packed, unpack } from "../../src/ui/stories/packed.ts";
import type { Classic, Story, StoryRun } from "../../src/ui/stories/story.ts";
import told from "../../src/ui/stories/told.json";
import {
  hasBrowser,
  namelessControls,
  openPage,
  PHONE,
  sidewaysScroll,
  startBrowser,
} from "../support/browser.ts";
import { type Group, startGroup } from "../support/kvnode-process.ts";

const ALL = (told as unknown as readonly Packed[]).map(unpack);
const STORIES = ALL.filter((each): each is Story => each.withBug !== undefined);
const CLASSICS = ALL.filter((each): each is Classic => each.withBug === undefined);
const { name: FIRST, withoutBug: FIRST_TOLD } = ALL[0] as Classic;

let browser: Browser;
let group: Group;

const sentence = (page: Page) => page.getByRole("status");
/** Jumps to the last step. It first waits for the run, which sets the slider's range. */
async function toLast(page: Page, { steps }: StoryRun): Promise<void> {
  await page.getByText(new RegExp(`^\\d+ of ${steps.length}$`)).waitFor();
  await page.getByRole("slider").fill(String(steps.length - 1));
}

const placeOf = (page: Page) => new URL(page.url()).hash;

describe.skipIf(!hasBrowser)("the stories", () => {
  beforeAll(async () => {
    [browser, group] = await Promise.all([startBrowser(), startGroup({ followers: 0 })]);
  });

  afterAll(async () => {
    await Promise.all([browser.close(), group.stop()]);
  });

  test("play to the end with and without the bug", async () => {
    const { page, faults, close } = await openPage(browser, `${group.leader.url}/stories`);
    for (const { name, title, withBug, withoutBug } of STORIES) {
      await page.getByRole("button", { name: title, exact: true }).click();
      await toLast(page, withBug);
      await sentence(page)
        .getByText(withBug.steps.at(-1)?.text ?? "")
        .waitFor();
      await sentence(page).getByRole("button", { name: "Replay without the bug" }).click();
      await toLast(page, withoutBug);
      await sentence(page)
        .getByText(withoutBug.steps.at(-1)?.text ?? "")
        .waitFor();
      expect(placeOf(page)).toBe(`#${name}/correct/${withoutBug.steps.length}`);
    }
    expect(faults).toEqual([]);
    await close();
  }, 180_000);

  test("end with a takeaway if they are textbook scenarios", async () => {
    const { page, faults, close } = await openPage(browser, `${group.leader.url}/stories`);
    for (const { title, takeaway, withoutBug } of CLASSICS) {
      await page.getByRole("button", { name: title, exact: true }).click();
      await toLast(page, withoutBug);
      await sentence(page).getByText(takeaway).waitFor();
    }
    expect(faults).toEqual([]);
    await close();
  });

  test("open by bug ID and link from the violation back to the bug", async () => {
    const { page, faults, close } = await openPage(browser, `${group.leader.url}/stories#no-fence`);
    const story = STORIES.find(({ bug }) => bug === "no-fence") as Story;
    await toLast(page, story.withBug);
    await sentence(page)
      .getByRole("button", { name: /^Back to the bug/ })
      .click();
    await sentence(page).getByText(story.slip).waitFor();
    expect(faults).toEqual([]);
    await close();
  });

  test("play automatically and respond to the keyboard", async () => {
    const { page, faults, close } = await openPage(browser, `${group.leader.url}/stories`);
    await page.getByLabel("Speed").selectOption("4");
    await page.getByRole("button", { name: "Play" }).click();
    await sentence(page)
      .getByText(FIRST_TOLD.steps[2]?.text ?? "")
      .waitFor();
    await page.getByRole("button", { name: "Pause" }).click();
    await page.evaluate("document.activeElement.blur()");
    await page.keyboard.press("Home");
    await sentence(page)
      .getByText(FIRST_TOLD.steps[0]?.text ?? "")
      .waitFor();
    await page.keyboard.press("ArrowRight");
    await sentence(page)
      .getByText(FIRST_TOLD.steps[1]?.text ?? "")
      .waitFor();
    expect(placeOf(page)).toBe(`#${FIRST}/correct/2`);
    expect(faults).toEqual([]);
    await close();
  });

  test("open at the step in the URL, also on a phone", async () => {
    const story = STORIES.at(-1) as Story;
    const url = `${group.leader.url}/stories#${story.name}/correct/5`;
    const { page, faults, close } = await openPage(browser, url, PHONE);
    await sentence(page)
      .getByText(story.withoutBug.steps[4]?.text ?? "")
      .waitFor();
    expect(await sidewaysScroll(page)).toBe(0);
    expect(await namelessControls(page)).toEqual([]);
    expect(faults).toEqual([]);
    await close();
  });
});
