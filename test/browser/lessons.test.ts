/** The lessons in the console, played on a real local cluster. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { BrowserContextOptions, Page } from "playwright-core";
import { hasBrowser } from "../support/browser/browser.ts";
import {
  boxOf,
  cardOf,
  consoleOpener,
  expectAccessible,
  pressByKeyboard,
} from "../support/browser/console.ts";
import { call } from "../support/http/call.ts";
import { runUntil } from "../support/http/lessons.ts";
import { type LabCluster, startLabCluster } from "../support/processes/lab-cluster.ts";

const BOOK = "Martin Kleppmann, Designing Data-Intensive Applications (first edition), chapter";

function partsOf(page: Page) {
  const player = cardOf(page, "Experiment");
  const nodes = player.getByRole("list", { name: "Nodes" }).getByRole("listitem");
  return {
    player,
    button: (name: string) =>
      page.getByRole("main").getByRole("button", { name: RegExp(`^${name}`) }),
    box: (name: string) => nodes.filter({ has: page.getByTitle(name, { exact: true }) }),
    caption: player.locator("[aria-live]"),
    labels: player.getByRole("list", { name: "Messages" }),
    moving: player.locator(".lesson-moving"),
    verdict: player.getByRole("status").locator("p"),
  };
}

describe.skipIf(!hasBrowser)("lessons", () => {
  const openConsole = consoleOpener();
  const open = (url: string, options: BrowserContextOptions = {}) =>
    openConsole(url, { reducedMotion: "no-preference", ...options });
  let lab: LabCluster;
  const urlOf = (lesson: string) => `${lab.url}/#/lab?part=lessons&lesson=${lesson}`;

  beforeAll(async () => {
    lab = await startLabCluster();
  });

  afterAll(() => lab.stop());

  /** Predicts by keyboard, and waits until the cluster is restored. */
  async function predict(page: Page, choice: string): Promise<void> {
    const { button } = partsOf(page);
    await pressByKeyboard(page, button(choice));
    await button("Run again").and(page.locator(":not([aria-disabled])")).waitFor();
  }

  test("each has a link and names the book, and the class plan uses their titles", async () => {
    const page = await open(urlOf("unknown"));
    await partsOf(page).box("follower2").waitFor();
    const links = page.getByRole("navigation", { name: "Lessons", exact: true }).getByRole("link");
    const titles = await links.allTextContents();
    expect(titles).toHaveLength(7);
    for (const title of titles) {
      await links.filter({ hasText: title }).click();
      await cardOf(page, title).getByText(BOOK).waitFor();
    }
    expect(page.url()).toBe(urlOf("stale-leader"));
    const plan = readFileSync(new URL("../../docs/start/class.md", import.meta.url), "utf8");
    const [, table = ""] = /^\| lesson \| usual prediction \|(.+?)\n\n/ms.exec(plan) ?? [];
    const cited = [...table.matchAll(/^\| \*(.+?)\* \|/gm)].map(([, title = ""]) => title);
    expect(cited).not.toBeEmpty();
    expect(titles).toEqual(expect.arrayContaining(cited));
  });

  test("steps are still pictures by keyboard, and an anomaly ends in a warning", async () => {
    const page = await open(urlOf("lag"), { reducedMotion: "reduce" });
    const { player, button, box, caption, labels, verdict } = partsOf(page);
    await predict(page, "The new value");
    await page.keyboard.press("Home");
    await page.keyboard.press("ArrowRight");
    await pressByKeyboard(page, button("Next"));
    await caption.getByText("The write does not reach follower2.").waitFor();
    expect(await labels.textContent()).toMatch(/follower1 to leader: ack at [\d.]+ m?s/);
    expect(await labels.textContent()).toContain('leader to follower2: "new price" blocked');
    expect(await box("follower2").textContent()).toContain('"old price" stale');
    expect(await verdict.count()).toBe(0);
    await expectAccessible(page);

    await page.keyboard.press("Enter");
    await caption.getByText("Stale read.").waitFor();
    await page.keyboard.press("End");
    await verdict.getByText("Not quite. The answer is: The old value.").waitFor();
    expect(await verdict.textContent()).toEndWith("Anomaly in step 4: stale read.");
    expect(await verdict.getAttribute("class")).toContain("note-uncertain");
    expect(await page.evaluate<number>("document.documentElement.scrollHeight")).toBe(800);
    await pressByKeyboard(page, button("Previous"));
    await player.getByText("Step 4 of 5").waitFor();

    await pressByKeyboard(page, button("Run again"));
    await predict(page, "The old value");
    await page.keyboard.press("End");
    await verdict.getByText("Correct.").waitFor();
    await page.getByRole("img", { name: "correct", exact: true }).waitFor();
    await expectAccessible(page);
  });

  test("messages travel at a pace that does not depend on the run", async () => {
    const page = await open(urlOf("lag"));
    await page.clock.install({ time: 0 });
    await page.reload();
    const { player, button, box, labels, moving } = partsOf(page);
    await predict(page, "The old value");
    await page.keyboard.press("Home");
    await button("Play").waitFor();
    await page.clock.pauseAt(3_600_000);
    /** Advances the page's clock until the locator matches. */
    const playUntil = async (wanted: typeof player) => {
      while ((await wanted.count()) === 0) await page.clock.fastForward(200);
    };
    await page.keyboard.press(" ");
    await playUntil(moving.getByText('write "old price"'));
    expect(await box("leader").textContent()).toContain("no value");
    await playUntil(moving.getByText('"old price"', { exact: true }));
    expect(await box("leader").textContent()).toContain('"old price" 0 of 2 acks');
    expect(await box("follower1").textContent()).toContain("no value");
    await playUntil(moving.getByText("200 OK"));
    expect(await box("leader").textContent()).toContain("2 of 2 acks");
    expect(await box("follower1").textContent()).toContain('"old price"');
    await playUntil(player.getByText("Step 2 of 5"));

    await pressByKeyboard(page, button("Replay"));
    await playUntil(moving);
    await pressByKeyboard(page, button("Pause"), "Space");
    await labels.waitFor({ state: "attached" });
    expect(await moving.count()).toBe(0);

    await page.keyboard.press("Space");
    await playUntil(moving);
    await page.emulateMedia({ reducedMotion: "reduce" });
    await labels.waitFor({ state: "attached" });
    expect(await moving.count()).toBe(0);
  });

  test("a lesson outlasts a visit to another view, and leaves the user's keys alone", async () => {
    const keys = `${(await lab.see()).leader?.url}/kv`;
    for (const key of ["lesson/lag", "lesson/notes"]) {
      await call("PUT", `${keys}/${key}`, { value: "mine" });
    }
    const page = await open(urlOf("lag"));
    const { player, button, verdict } = partsOf(page);
    await button("The old value").click();
    await player.getByText(/Step \d of/).waitFor();
    await page.getByRole("link", { name: "Keys", exact: true }).click();
    await page.getByRole("searchbox").waitFor();
    await runUntil(lab.url, ({ state }) => state === "done");
    await page.getByRole("link", { name: "Lab", exact: true }).click();
    await page.getByRole("link", { name: "Lessons", exact: true }).click();
    await player.getByText(/Step \d of 5/).waitFor();
    await player.press("End");
    await verdict.getByText("Correct.").waitFor();
    expect((await call("GET", keys)).body.items).toMatchObject([
      { key: "lesson/lag", value: "mine" },
      { key: "lesson/notes", value: "mine" },
    ]);
  });

  test("a lesson can be stopped, and one that can't start says why", async () => {
    const page = await open(urlOf("split-brain"));
    const { player, button } = partsOf(page);
    // Holding back the progress keeps the Stop button on the page, however fast the run is.
    await page.route(/after=/, () => {});
    await button("A redirect").click();
    const stopped = page.waitForResponse(/lessons\/stop/);
    await button("Stop").click();
    expect((await stopped).ok()).toBe(true);
    await page.unroute(/after=/);
    await button("Run again").click();

    await lab.post("/lab/node", { node: "follower2", deed: "freeze" });
    await button("A redirect").click();
    await player.getByText("follower2 is frozen.").waitFor();
  });

  describe("with seven followers", () => {
    let large: LabCluster;
    beforeAll(async () => {
      large = await startLabCluster({ followers: 7, flags: [] });
    });
    afterAll(() => large.stop());

    test("the chart of every quorum has all writes of each", async () => {
      const page = await open(`${large.url}/#/lab?part=quorum`);
      await partsOf(page).button("Try every quorum").click();
      await page.getByText(/^(Inconclusive|Latency rises)/).waitFor();
      const rows = page.getByRole("table", { name: "Latency by run" }).locator("tbody tr");
      expect(await rows.locator("td:nth-of-type(2)").allTextContents()).toEqual(
        Array(7).fill("40"),
      );
      expect(await page.locator(".lab-run").count()).toBe(7);
    });

    test("a lesson runs without a removed member, also after that has restarted", async () => {
      const { leader } = await large.see();
      expect((await call("DELETE", `${leader?.url}/members/follower7`)).status).toBe(200);
      const page = await open(`${large.url}/#/lab?part=lessons&lesson=lag`);
      const { player, button, box, verdict } = partsOf(page);
      for (const deeds of [[], ["kill"], ["start"]]) {
        for (const deed of deeds) await large.post("/lab/node", { node: "follower7", deed });
        await predict(page, "The old value");
        await player.press("End");
        await verdict.getByText("Correct.").waitFor();
        expect(await box("follower7").count()).toBe(0);
        await button("Run again").click();
      }
      await page.getByRole("link", { name: "Faults", exact: true }).click();
      await boxOf(page, "follower7").getByText("removed").waitFor();
      await page.getByRole("link", { name: "Overview" }).click();
      await cardOf(page, "Members").getByText("follower6").first().waitFor();
      expect(await boxOf(page, "follower7").count()).toBe(0);
    });
  });
});
