/** The Lab view of a group in real use: it asks first, and its changes are temporary. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { REVERT_AFTER_SECONDS } from "#server/console/lab/quorum/leader-settings.ts";
import { WRITES_PER_TURN } from "#server/console/lab/quorum/sweep.ts";
import { hasBrowser } from "../support/browser/browser.ts";
import {
  answerDialog,
  cardOf,
  consoleOpener,
  expectAccessible,
  pressByKeyboard,
} from "../support/browser/console.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { logged, Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const makeDirectory = temporaryDirectories();
const USUAL = { writeQuorum: 1, minDelay: "0ms", maxDelay: "0ms" };

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });

/** Presses a button, checks the question that follows, and answers it. */
async function confirm(page: Page, name: string, question: string, answer: string) {
  await pressByKeyboard(page, button(page, name).and(page.locator(":not([aria-disabled])")));
  expect(await page.getByRole("dialog").innerText()).toContain(question);
  await answerDialog(page, answer);
}

describe.skipIf(!hasBrowser)("the Lab view of a group member", () => {
  const openUrl = consoleOpener();
  let nodes: Nodes;
  let group: Awaited<ReturnType<Nodes["group"]>>;

  const open = (index: 0 | 1) =>
    openUrl(`${group[index].url}/#/lab`, { extraHTTPHeaders: nodes.credentials.as("admin") });
  const patch = (body: object, index: 0 | 1 = 0) =>
    nodes.ask(group[index], "PATCH /config", { as: "admin", body });
  const config = async () => (await nodes.ask(group[0], "GET /config", { as: "read" })).body;
  const untilUsual = () =>
    waitUntil(async () => Bun.deepEquals(await config(), USUAL), {
      what: "the usual settings",
      timeoutMs: 2 * REVERT_AFTER_SECONDS * 1_000,
    });

  beforeAll(async () => {
    nodes = new Nodes(new Credentials(makeDirectory()));
    group = await nodes.group({ ...nodes.credentials.access, MIN_DELAY: "0ms", MAX_DELAY: "0ms" });
    await group[0].untilPrinted("upgrade.complete");
  });

  afterEach(() => patch(USUAL));

  afterAll(() => nodes[Symbol.asyncDispose]());

  test("warns about quorum 0, and restores or keeps a change on request", async () => {
    const page = await open(1);
    await confirm(page, "0", "can lose writes", "Cancel");
    await confirm(page, "Try every quorum", "every node must confirm", "Cancel");
    expect(await config()).toEqual(USUAL);
    await confirm(page, "0", "undone when you close this page", "Set it to 0");
    await page.getByText("returns to a write quorum of 1 when you close this page").waitFor();
    await page.getByText("an acknowledged write may exist only on the leader").waitFor();
    await confirm(page, "Restore now", "return to a write quorum of 1", "Restore them");
    await button(page, "Keep").waitFor({ state: "detached" });
    await untilUsual();
    await confirm(page, "2", "will wait for 2 followers", "Set it to 2");
    await confirm(page, "Keep", "keep a write quorum of 2", "Keep them");
    await button(page, "Keep").waitFor({ state: "detached" });
    expect(await config()).toEqual({ ...USUAL, writeQuorum: 2 });
  });

  test("measures and traces writes under a custom delay, which it renews", async () => {
    const page = await open(1);
    await confirm(page, "Write 40 times", "overwrites the key lab/latency", "Write");
    await page.getByRole("row", { name: "1 no delay 40" }).waitFor();
    await page.clock.install();
    await page.getByText("Custom delay").click();
    await page.getByLabel("From").fill("soon");
    await page.getByLabel("To", { exact: true }).fill("40");
    await confirm(page, "Set", "all clients", "Change the delay");
    await page.getByText('minDelay must be a duration such as "0.1ms"').waitFor();
    await page.getByLabel("From").fill("10ms");
    await confirm(page, "Set", "a delay of 10ms–40ms", "Change the delay");
    await page.getByText("Simulated network: 10ms–40ms").waitFor();

    const trace = cardOf(page, "Write trace");
    await confirm(page, "Write once", "overwrites the key lab/write", "Write");
    await trace.getByText("the 1st fastest of 2 delays of 10ms–40ms averages 20 ms").waitFor();
    await trace.getByText("completed the quorum").waitFor();
    const isTraced = async () => {
      await nodes.ask(group[0], "PUT /kv/<b>other", { as: "write", body: { value: 1 } });
      return trace.getByText("Key <b>other").isVisible();
    };
    await waitUntil(isTraced, { what: "another client's write to be traced" });
    const renewal = page.waitForRequest((sent) => sent.postData() === '{"revertAfter":"30s"}');
    await page.clock.fastForward(8_000);
    await renewal;
    await expectAccessible(page);
    // Otherwise the closing page would end the next test's changes.
    await confirm(page, "Restore now", "return to no delay", "Restore them");
    await untilUsual();
  });

  test("gives another client's temporary change back its own time after a sweep", async () => {
    await patch({ writeQuorum: 2, maxDelay: "1ms", revertAfter: "10m" });
    const page = await open(0);
    await confirm(page, "Try every quorum", "from 1 to 2", "Try every quorum");
    await page.getByRole("row", { name: "2 0ms–1ms 40" }).waitFor();
    // The mean, and then the theory: the slower of two delays averages two thirds of the range.
    await page.getByRole("row", { name: /^2 0ms–1ms 40 [\d.]+ ms 0\.67 ms / }).waitFor();
    await page.getByText(/in 5\d\d s, unless the change is renewed/).waitFor();
    await page.close();
    expect(await config()).toMatchObject({ writeQuorum: 2, maxDelay: "1ms", revert: USUAL });
    await patch({ revertAfter: 0 });
    await untilUsual();
  });

  /** Starts a sweep, and holds it at the first write with its last quorum. */
  async function stuckInSweep(): Promise<Page> {
    const page = await open(0);
    await page.evaluate(`{
      const send = fetch;
      let writes = 0;
      window.fetch = (url, init) =>
        init.method === "PUT" && ++writes > ${WRITES_PER_TURN}
          ? new Promise(() => {})
          : send(url, init);
    } undefined`);
    await confirm(page, "Try every quorum", "from 1 to 2", "Try every quorum");
    await page.getByText("Temporary: a write quorum of 2.").waitFor();
    await page.getByText("Warming up.").waitFor();
    return page;
  }

  test("restores the quorum when the page is closed during a sweep", async () => {
    const page = await stuckInSweep();
    await page.close();
    await untilUsual();
  });

  test("leaves that to the leader if the page has no chance to", async () => {
    const page = await stuckInSweep();
    await page.evaluate("void (window.fetch = () => new Promise(() => {}))");
    await page.close();
    // A renewal only moves the deadline, so it can stand in for the wait. A follower forwards it.
    const { body } = await patch({ revertAfter: "1ms" }, 1);
    expect(body).toMatchObject({ writeQuorum: 2, revert: { writeQuorum: 1 } });
    await untilUsual();
    await group[0].untilPrinted('"cause":"timeout"');
    expect(logged(group[0], "config.reverted").at(-1)).toMatchObject({ writeQuorum: 1 });
  });
});
