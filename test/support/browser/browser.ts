/**
 * A real Chromium for the page tests: the one that CHROMIUM names, or the system's. A script error,
 * or a request to any other origin, counts as a fault of the page.
 */
import { existsSync } from "node:fs";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { has } from "../runner/needs.ts";

const PLACES = [
  process.env.CHROMIUM,
  "/usr/bin/chromium",
  "/usr/bin/chromium-browser",
  "/usr/bin/google-chrome",
  "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
];

const executablePath = PLACES.find((place) => place !== undefined && existsSync(place));

/** Whether there is a browser to test with. */
export const hasBrowser = has("chromium", executablePath !== undefined);

const DISABLED_FEATURES = [
  // Even without a display, each window would render the address bar's popups as web pages, and
  // start a spare process. That takes more CPU than the page under test.
  ...["WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "WebUIOmniboxFullPopup"],
  "SpareRendererForSitePerProcess",
  // This list replaces Playwright's, so it repeats those that affect navigation or go online.
  ...["AvoidUnnecessaryBeforeUnloadCheckSync", "DestroyProfileOnBrowserClose", "PaintHolding"],
  ...["HttpsUpgrades", "HttpsFirstBalancedModeAutoEnable", "ThirdPartyStoragePartitioning"],
  ...["AvoidCorsURLLoaderRestartOnRedirect", "NetworkTimeServiceQuerying", "OptimizationHints"],
  ...["AimEnabled", "LensOverlay", "MediaRouter", "PreconnectToSearch", "Translate"],
];

/** Starts one; the caller closes it. */
export function startBrowser(): Promise<Browser> {
  // The sandbox needs privileges that root in a container lacks. Only our own pages are opened.
  const args = process.getuid?.() === 0 ? ["--no-sandbox"] : [];
  // Drawing directly is cheaper than emulating a GPU.
  args.push("--disable-gpu", "--disable-software-rasterizer");
  args.push(`--disable-features=${DISABLED_FEATURES.join(",")}`);
  return chromium.launch({ executablePath: executablePath ?? "", args });
}

/**
 * Opens an empty window with its own storage. Its actions have no time limit but the test's.
 * Animations are off unless a test asks for them, because an endless one repaints all the time.
 */
export async function newWindow(browser: Browser, options: BrowserContextOptions = {}) {
  const context = await browser.newContext({ reducedMotion: "reduce", ...options });
  context.setDefaultTimeout(0);
  return context.newPage();
}

export interface WatchedPage {
  readonly page: Page;
  /** What went wrong in the page so far, one sentence each. */
  readonly faults: readonly string[];
  close(): Promise<void>;
}

/** The browser logs an error response from the node like a page error, but it is not one. */
const REFUSAL = /^Failed to load resource/;

/** Opens a URL in a window of its own. */
export async function openPage(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<WatchedPage> {
  const page = await newWindow(browser, { viewport: { width: 1280, height: 900 }, ...options });
  const faults: string[] = [];
  const { origin } = new URL(url);
  page.on("console", (message) => {
    const told = message.type() === "error" || message.type() === "warning";
    if (told && !REFUSAL.test(message.text())) faults.push(message.text());
  });
  page.on("pageerror", (error) => faults.push(String(error)));
  page.on("request", (request) => {
    // A file has no origin, so it may request only itself.
    const isOwn = request.url().startsWith(`${origin}/`) || request.url() === url.split("#")[0];
    if (!isOwn) faults.push(`it requested ${request.url()}`);
  });
  page.on("response", (response) => {
    const isPart = new URL(response.url()).pathname.startsWith("/ui/");
    if (isPart && response.status() >= 400) faults.push(`${response.url()} is missing`);
  });
  await page.goto(url);
  await page.getByRole("main").waitFor();
  return { page, faults, close: () => page.context().close() };
}

/** How far the page is wider than its window, in CSS pixels. */
export async function sidewaysScroll(page: Page): Promise<number> {
  return await page.evaluate<number>("document.documentElement.scrollWidth - innerWidth");
}
