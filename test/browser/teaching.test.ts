/**
 * Follows the class plan in docs/teaching.md. Every label that it sets in italics must appear on
 * the page used in that part.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { Browser, Page } from "playwright-core";
import { hasBrowser, openPage, startBrowser } from "../support/browser.ts";
import { type LabCluster, startLabCluster } from "../support/lab-cluster.ts";

const LESSON = readFileSync(new URL("../../docs/teaching.md", import.meta.url), "utf8");

/** The parts of the class, each with its page, from the schedule table. */
const PARTS = [...LESSON.matchAll(/^\| [\d–]+ \| \[(.+?)\]\(.+?\) \| (\w+) \|$/gm)];

/** The italic labels in a part. A label may span a line break. */
function labelsOf(part: string): readonly string[] {
  const [, text = ""] = LESSON.split(`\n## ${part}\n`);
  const [own = ""] = text.split("\n## ");
  const italics = own.matchAll(/(?<!\*)\*(?!\*)([^*|]+?)\*(?!\*)/g);
  return [...italics].map(([, label = ""]) => label.replace(/\s+/g, " "));
}

/** Adds every heading, control and answer that the page shows now. */
async function note(page: Page, seen: Set<string>): Promise<void> {
  const texts = await page
    .locator("button, a, summary, h1, h2, h3, option, label, legend, strong")
    .allTextContents();
  for (const text of texts)
    seen.add(
      text
        .trim()
        .replace(/\.$/, "")
        .replace(/^\d(?=\D)/, ""),
    );
}

let browser: Browser;
let lab: LabCluster;

describe.skipIf(!hasBrowser)("docs/teaching.md", () => {
  beforeAll(async () => {
    [browser, lab] = await Promise.all([
      startBrowser(),
      startLabCluster({ followers: 5, flags: [] }),
    ]);
  });

  afterAll(() => Promise.all([browser.close(), lab.stop()]));

  /** Checks that the page showed the labels of every part that uses it. */
  function compare(where: string, seen: ReadonlySet<string>): void {
    const parts = PARTS.filter(([, , page]) => page === where);
    expect(parts.length).toBeGreaterThan(0);
    for (const [, part = ""] of parts) {
      const labels = labelsOf(part);
      expect(labels.length).toBeGreaterThan(0);
      expect({ part, missing: labels.filter((label) => !seen.has(label)) }).toEqual({
        part,
        missing: [],
      });
    }
  }

  test("uses the labels of the leader's page", async () => {
    const { page, close } = await openPage(browser, (await lab.see()).leader?.url ?? "");
    const seen = new Set<string>();
    await page.getByRole("link", { name: "follower2" }).waitFor();
    await note(page, seen);
    compare("leader", seen);
    await close();
  });

  test("uses the labels of the stories page", async () => {
    const { page, close } = await openPage(browser, (await lab.see()).leader?.url ?? "");
    const seen = new Set<string>();
    await note(page, seen);
    await page.getByRole("link", { name: "Replication stories" }).click();
    await page.getByRole("button", { name: "A failover that loses a write", exact: true }).click();
    await page.getByRole("button", { name: "Play" }).waitFor();
    await note(page, seen);
    await page.keyboard.press("End");
    await page.getByRole("button", { name: "Replay without the bug" }).waitFor();
    await note(page, seen);
    compare("stories", seen);
    await close();
  });

  test("uses the labels of the faults page", async () => {
    const { page, close } = await openPage(browser, lab.url);
    const seen = new Set<string>();
    const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
    const answer = (text: string) => page.getByText(text, { exact: true }).waitFor();
    for (const follower of [5, 4, 3]) await click(`Freeze follower${follower}`);
    await click("Write");
    await answer("Outcome unknown.");
    await note(page, seen);
    await page.getByText("Writes are refused.").waitFor();
    await click("Write");
    await answer("Refused.");
    await note(page, seen);
    await click("Repair all");
    await page.getByText("Healthy.").waitFor();
    await click("Kill leader");
    await page.getByRole("button", { name: "Promote follower1" }).waitFor();
    await note(page, seen);
    compare("faults", seen);
    await close();
  });
});
