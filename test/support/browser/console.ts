/** Opens the console in a real browser, and checks what every view must get right. */
import { afterAll, afterEach, beforeAll, expect } from "bun:test";
import axe from "axe-core";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import { openPage, sidewaysScroll, startBrowser, type WatchedPage } from "./browser.ts";

/**
 * Shares one browser among the tests of a `describe` block. Pages are closed after each test, which
 * fails if one had a script error, violated its security policy or contacted another origin.
 */
export function consoleOpener(): (url: string, options?: BrowserContextOptions) => Promise<Page> {
  let browser: Browser;
  const opened: WatchedPage[] = [];
  beforeAll(async () => {
    browser = await startBrowser();
  });
  afterEach(async () => {
    const pages = opened.splice(0);
    await Promise.all(pages.map((page) => page.close()));
    expect(pages.flatMap(({ faults }) => faults)).toEqual([]);
  });
  afterAll(() => browser?.close());
  return async (url, options) => {
    const viewport = { width: 1280, height: 800 };
    const watched = await openPage(browser, url, { viewport, ...options });
    opened.push(watched);
    return watched.page;
  };
}

/** The card with this title. */
export function cardOf(page: Page, name: string): Locator {
  return page.getByRole("region", { name, exact: true });
}

/** A node's box in the picture. */
export function boxOf(page: Page, name: string): Locator {
  const has = page.getByTitle(name, { exact: true });
  return page.getByRole("list", { name: "Nodes" }).getByRole("listitem").filter({ has });
}

/** Moves the focus to a control with the Tab key alone, and presses `key` there. */
export async function pressByKeyboard(page: Page, control: Locator, key = "Enter"): Promise<void> {
  await control.waitFor();
  const focused = control.and(page.locator(":focus"));
  for (let presses = 0; (await focused.count()) === 0; presses++) {
    if (presses === 150) throw new Error(`The Tab key does not reach ${control}.`);
    await page.keyboard.press("Tab");
  }
  await page.keyboard.press(key);
}

/** Answers the open question with the button of this name, by keyboard. */
export async function answerDialog(page: Page, name: string | RegExp): Promise<void> {
  const dialog = page.getByRole("dialog");
  await pressByKeyboard(page, dialog.getByRole("button", { name }));
  await dialog.waitFor({ state: "detached" });
}

/** The color scheme changes only colors, so the other rules need to run in just one scheme. */
const AXE_OPTIONS = {
  light: "{}",
  dark: '{ runOnly: ["color-contrast", "link-in-text-block"] }',
};

const seriousFindings = (options: string) => `
  axe.run({ resultTypes: ["violations"], ...${options} }).then(({ violations }) =>
    violations
      .filter(({ impact }) => impact === "serious" || impact === "critical")
      .flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ": " + html.slice(0, 160))))`;

/** Checks the page as it is with axe-core and for sideways scrolling, wide, narrow, light, dark. */
export async function expectAccessible(page: Page): Promise<void> {
  if (await page.evaluate("window.axe === undefined")) await page.evaluate(axe.source);
  for (const [width, colorScheme] of [
    [390, "dark"],
    [390, "light"],
    [1280, "dark"],
    [1280, "light"],
  ] as const) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    const findings = await page.evaluate<string[]>(seriousFindings(AXE_OPTIONS[colorScheme]));
    const scroll = await sidewaysScroll(page);
    const place = { width, colorScheme };
    expect({ ...place, findings, scroll }).toEqual({ ...place, findings: [], scroll: 0 });
  }
}

/** Fills in and saves the New key form of the Keys view. */
export async function createKey(
  page: Page,
  { key, value, type, ttl }: { key: string; value: string; type?: string; ttl?: string },
): Promise<void> {
  await page.getByRole("button", { name: "New key" }).click();
  const form = cardOf(page, "New key");
  await form.getByLabel("Key", { exact: true }).fill(key);
  await form.getByLabel("Value").fill(value);
  if (type !== undefined) await form.getByLabel("Type").selectOption(type);
  if (ttl !== undefined) await form.getByLabel("TTL").fill(ttl);
  await form.getByRole("button", { name: "Save" }).click();
}
