/** The playground's course in Chromium, played by clicks. */
import { describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { ARRIVAL_ORDER } from "#playground/course/challenges/arrival-order.ts";
import type { Challenge } from "#playground/course/challenges/challenge.ts";
import { CHALLENGES } from "#playground/course/challenges/course.ts";
import { movesOf } from "#playground/course/moves.ts";
import { handInOf, solutionOf } from "#playground/course/solutions.ts";
import { RIGHT_REPAIRS } from "../playground/right-repairs.ts";
import { hasBrowser } from "../support/browser/browser.ts";
import {
  cardOf,
  consoleOpener,
  expectAccessible,
  pressByKeyboard,
} from "../support/browser/console.ts";
import { buttonOf, clickMoves, playgroundFile } from "../support/browser/playground.ts";

const LAPTOP = { viewport: { width: 1366, height: 768 } };
const CLIPBOARD = { permissions: ["clipboard-read", "clipboard-write"] };
const urlOf = playgroundFile();
const linkOf = (page: Page, name: string) => page.getByRole("link", { name });
const repairedUrlOf = (number: number, repair: number) => {
  const { opening = "", solution } = CHALLENGES.find((it) => it.number === number) ?? {};
  return urlOf(`challenge=${number}&repair=${repair}&moves=${opening};${solution}`);
};
const scoreOf = (page: Page) => page.getByText(/^\d+ of \d+ repaired/).textContent();

async function solveFirst(page: Page): Promise<void> {
  await linkOf(page, "Start:").click();
  await clickMoves(page, CHALLENGES[0]?.solution ?? "");
  await buttonOf(page, "Read at the leader").click();
  await page.getByText("Repaired.").waitFor();
  await linkOf(page, "Challenges").click();
}

async function copyHandIn(page: Page, name: string): Promise<string> {
  await page.getByLabel("Your name").fill(name);
  await buttonOf(page, "Copy the link to hand in").click();
  await buttonOf(page, "Copied").waitFor();
  return page.evaluate<string>("navigator.clipboard.readText()");
}

describe.if(hasBrowser)("the course", () => {
  const open = consoleOpener();

  test.each(CHALLENGES)("$title: the solution and only the right repairs pass", async (it) => {
    const page = await open(urlOf(`challenge=${it.number}`), LAPTOP);
    const stage = await page.locator(".stage").boundingBox();
    expect(stage?.height).toBeGreaterThan((768 * 2) / 3);
    const marked = await page.locator(".faulty b").allTextContents();
    expect(marked).toEqual(it.settings.bug ? [`INJECTED_BUG === "${it.settings.bug}"`] : []);
    await clickMoves(page, it.solution);
    for (const [index, { label, effect, isRetired }] of it.repair.choices.entries()) {
      if (isRetired) {
        expect(await buttonOf(page, label).count()).toBe(0);
        continue;
      }
      await buttonOf(page, label).click();
      const note = await page.locator(".repair .note", { hasText: effect }).textContent();
      const isRight = RIGHT_REPAIRS[it.number]?.includes(index);
      expect(note?.replace(effect, "")).toMatch(isRight ? /^Repaired/ : /^Not repaired\. \S.*\./);
      if (isRight) expect(await page.locator(".repair .changed").count()).toBeGreaterThan(0);
    }
    await linkOf(page, "Challenges").click();
    expect(await scoreOf(page)).toStartWith("1 of");
  });

  test("where replicas differ, the late write is highlighted up to its arrival", async () => {
    const page = await open(urlOf(`challenge=18&moves=${ARRIVAL_ORDER.solution}`));
    const highlighted = await page.locator(".says.proof").allTextContents();
    expect(highlighted).toEqual(["write x = 1", "OK, version 1"]);
    // The third arrow takes the write to C. It shares its label with the one to B.
    expect(await page.locator(".arrow .proof").count()).toBe(3);
  });

  test.each([10, 13])("challenge %d works by keyboard, and is accessible", async (number) => {
    const page = await open(urlOf(`challenge=${number}`));
    await expectAccessible(page);
    const { solution = "" } = CHALLENGES.find((it) => it.number === number) ?? {};
    await clickMoves(page, solution, (control) => pressByKeyboard(page, control));
    await pressByKeyboard(page, page.locator(".repair > button").last());
    await page.waitForURL(/repair=/);
    await page.reload();
    expect(await page.locator(".repair .note").textContent()).toStartWith("Repaired");
    expect(await page.getByRole("alert").count()).toBe(0);
    await expectAccessible(page);
  });

  test("progress survives a reload, and a lecturer's browser judges it again", async () => {
    const student = await open(urlOf("chapter=lag"), CLIPBOARD);
    await solveFirst(student);
    await student.reload();
    const link = await copyHandIn(student, "<img src=x>");
    await expectAccessible(student);

    const lecturer = await open(link);
    expect(await scoreOf(lecturer)).toStartWith("1 of");
    expect(await lecturer.locator(".course header h2").textContent()).toContain("<img src=x>");
    await linkOf(lecturer, "Miss your own write").click();
    await lecturer.getByText("Repaired.").waitFor();
    await linkOf(lecturer, "Challenges").click();
    expect(await scoreOf(lecturer)).toStartWith("0 of");

    await lecturer.getByLabel("A link that was handed in").fill(link.replace("hold", "deliver"));
    await buttonOf(lecturer, "Check it").click();
    expect(await lecturer.getByRole("alert").textContent()).toContain("edited");
    expect(await scoreOf(lecturer)).toStartWith("0 of");
  });

  test("the link to hand in has the solutions of another tab", async () => {
    const first = await open(urlOf("challenges"), CLIPBOARD);
    const second = await first.context().newPage();
    await second.goto(urlOf("challenges"));
    await solveFirst(second);
    await first.bringToFront();
    await first.getByText(/^1 of \d+ repaired/).waitFor();
    expect(await scoreOf(await open(await copyHandIn(first, "Ada")))).toStartWith("1 of");
  });

  test("a link that was handed in restores progress, and keeps better solutions", async () => {
    const [first, second] = CHALLENGES as [Challenge, Challenge];
    const solved = ({ opening = "", solution }: Challenge, repair?: number) =>
      solutionOf(movesOf(`${opening};${solution}`), repair);
    const solutions = new Map([
      [first, solved(first)],
      [second, solved(second, RIGHT_REPAIRS[second.number]?.[0])],
    ]);
    const page = await open(urlOf("challenges"));
    await solveFirst(page);
    await page.goto(urlOf() + handInOf(solutions, "Ada"));
    await buttonOf(page, "Restore my progress").click();
    await page.waitForURL(/#challenges$/);
    await page.reload();
    expect(await scoreOf(page)).toStartWith("2 of");
  });

  test("a repair is saved although the page is reloaded during its replay", async () => {
    const page = await open(urlOf("challenges"));
    await linkOf(page, "Start:").click();
    await clickMoves(page, CHALLENGES[0]?.solution ?? "");
    // Withhold the timers without a delay, which run the replay.
    await page.evaluate(`{
      const start = setTimeout;
      window.setTimeout = (work, ms) => ms && start(work, ms);
    }`);
    await buttonOf(page, "Read at the leader").click();
    await page.getByText("Replaying your moves…").waitFor();
    await page.waitForURL(/repair=/);
    await page.reload();
    await page.getByText("Repaired.").waitFor();
    await linkOf(page, "Challenges").click();
    expect(await scoreOf(page)).toStartWith("1 of");
  });

  test("a saved attack can be repaired later", async () => {
    const page = await open(urlOf("challenges"));
    await linkOf(page, "Start:").click();
    await clickMoves(page, CHALLENGES[0]?.solution ?? "");
    await linkOf(page, "Challenges").click();
    await page.getByText("Broken, but not repaired yet").click();
    await buttonOf(page, "Read at the leader").click();
    await page.getByText("Repaired.").waitFor();
    await linkOf(page, "Challenges").click();
    expect(await scoreOf(page)).toStartWith("1 of");
  });

  test("another person's solution stays theirs, through repairs and reloads", async () => {
    const page = await open(repairedUrlOf(2, RIGHT_REPAIRS[2]?.[0] ?? 0));
    await page.getByText("Repaired.").waitFor();
    await page.locator('.repair > [aria-pressed="false"]').first().click();
    await page.locator(".repair .note").waitFor();
    await page.waitForURL(/check=/);
    await page.reload();
    await buttonOf(page, "Read at the leader").click();
    await page.getByText("Repaired.").waitFor();
    expect(await page.locator(".repair").textContent()).toContain("To have it counted");
    await linkOf(page, "Challenges").click();
    expect(await scoreOf(page)).toStartWith("0 of");
  });

  test("with motion, the replay can be skipped to its verdict", async () => {
    const attack = "challenge=13&moves=add+E;play";
    const page = await open(urlOf(attack), { reducedMotion: "no-preference" });
    await page.clock.install();
    await page.clock.pauseAt(Date.now() + 60_000);
    await buttonOf(page, "Start with eight partitions").click();
    await page.clock.runFor(100);
    await page.getByText("Skip to the end").click();
    await page.getByText("Repaired.").waitFor();
    expect(await page.locator(".cluster-map").textContent()).toContain("6 of 24 keys");
  });

  test("a link to a retired repair still passes", async () => {
    const page = await open(repairedUrlOf(17, 2));
    expect(await page.locator(".repair .note").textContent()).toStartWith("Repaired");
    expect(await page.locator('.repair [aria-pressed="true"]').textContent()).toContain("a batch");
  });

  test.each([1, 7])("the repair of challenge %d can show an OK that survives", async (number) => {
    const page = await open(repairedUrlOf(number, 1));
    await buttonOf(page, "Show an OK that survives").click();
    await page.getByRole("button", { name: /[BC] sends “x = 1” to client 1/ }).waitFor();
    expect(await page.locator(".sheet").textContent()).toMatch(
      /OK, version 1.*A (crashes|is down)/,
    );
  });

  test("copies and changes of leader are counted apart, and each has an arrow", async () => {
    const page = await open(urlOf("challenge=16&moves=add+E;play"));
    const bars = await page.locator(".cluster-map p").textContent();
    expect(bars).toMatch(/^15 of 24 keys copied.*6 have a new leader/);
    expect(await page.locator(".arrow.tone-data").count()).toBe(5);
    expect(await page.locator(".arrow.tone-election").count()).toBe(2);
  });

  test.each([2, 17])("on a phone, challenge %d shows its moves and all lanes", async (number) => {
    const viewport = { width: 390, height: 700 };
    const page = await open(urlOf(`challenge=${number}`), { viewport });
    const covered = `[...document.querySelectorAll("[data-move^=hold], [data-move^=read]")]
      .map((it) => [it, it.getBoundingClientRect()])
      .map(([it, { x, y }]) => !it.contains(document.elementFromPoint(x + 12, y + 12)))`;
    expect(new Set(await page.evaluate<boolean[]>(covered))).toEqual(new Set([false]));
    expect((await page.locator(".lanes").boundingBox())?.width).toBeLessThan(viewport.width);
    expect(await buttonOf(page, "Play").getAttribute("class")).not.toContain("strong");
    await clickMoves(page, CHALLENGES.find((it) => it.number === number)?.solution ?? "");
    await page.getByText("Goals reached.").waitFor();
  });

  test("a solution that the page has played does not count, even after a reload", async () => {
    const page = await open(urlOf("challenge=2"));
    await page.getByText("Hint").click();
    await buttonOf(page, "Play the solution").click();
    await page.waitForURL(/check=/);
    await page.reload();
    await buttonOf(page, "Read at the leader").click();
    await page.getByText("Repaired.").waitFor();
    await linkOf(page, "Challenges").click();
    expect(await scoreOf(page)).toStartWith("0 of");
  });

  test("a link is followed although the last move has yet to reach the address bar", async () => {
    const page = await open(urlOf("challenge=2"));
    await page.clock.install();
    await page.clock.pauseAt(Date.now() + 60_000);
    await buttonOf(page, "Play").dispatchEvent("click");
    // A link changes the address at once, but its event may follow a timer that is due.
    await page.evaluate("history.pushState(null, '', '#challenges')");
    await page.clock.runFor(1_000);
    expect(await page.evaluate("location.hash")).toBe("#challenges");
  });

  const fill = `for (let size = 1 << 23; size > 0; size >>= 1)
    try { localStorage.filler = (localStorage.filler ?? "") + "x".repeat(size) } catch {}`;
  test.each([
    ["is blocked", "Object.defineProperty(window, 'localStorage', { get() { throw 1 } })", false],
    ["is full", fill, false],
    ["holds something else", `localStorage["kvnode-playground"] = '{"a":%&2=<b>&3=1:'`, true],
  ])("it works with storage that %s", async (_, script, isSaved) => {
    const page = await open(urlOf("challenges"));
    await page.addInitScript(script);
    await page.reload();
    await solveFirst(page);
    expect(await scoreOf(page)).toStartWith("1 of");
    const card = await cardOf(page, "Hand in your solutions").textContent();
    expect(card).toContain(isSaved ? "also saved" : "cannot save");
  });
});
