/** The Lab view of `kvnode cluster` in a real browser, injecting faults into real nodes. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { Page } from "playwright-core";
import { hasBrowser } from "../support/browser/browser.ts";
import {
  answerDialog,
  consoleOpener,
  expectAccessible,
  pressByKeyboard,
} from "../support/browser/console.ts";
import { call } from "../support/http/call.ts";
import {
  type LabCluster,
  startLabCluster,
  startPartitionedLab,
} from "../support/processes/lab-cluster.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const box = (page: Page, name: string) =>
  page.getByRole("listitem").filter({ has: page.getByTitle(name, { exact: true }) });

async function write(page: Page, value: string): Promise<void> {
  await page.getByLabel("Value").fill(value);
  await page.keyboard.press("Enter");
}

/** The page must show the italic labels of these passages of the class plan. */
async function expectClassLabels(page: Page, passages: RegExp): Promise<void> {
  const guide = readFileSync(new URL("../../docs/start/class.md", import.meta.url), "utf8");
  const text = guide.match(passages)?.join() ?? "";
  const italics = text.matchAll(/(?<!\*)\*(?!\*)([^*|]+?)\*(?!\*)/g);
  const labels = [...italics].map(([, label = ""]) => label.replace(/\s+/g, " "));
  expect(labels).not.toBeEmpty();
  const shown = await page.locator("button, a, h2").allTextContents();
  expect(labels.filter((label) => !shown.includes(label))).toEqual([]);
}

describe.skipIf(!hasBrowser)("the Lab view of kvnode cluster", () => {
  const open = consoleOpener();
  let lab: LabCluster;

  beforeAll(async () => {
    lab = await startLabCluster();
  });

  afterAll(() => lab.stop());

  test("cuts and delays links, and marks the node with a stale value", async () => {
    const page = await open(lab.url);
    const follower = box(page, "follower1");
    await page.getByLabel("Key", { exact: true }).fill("<i>key</i>");
    await write(page, "<b>first</b>");
    await follower.getByText('"<b>first</b>"').waitFor();
    await page.getByText("A version is epoch.sequence.").waitFor();
    await pressByKeyboard(page, button(page, "From leader to follower1: connected"));
    await page.getByText("cut to F1").waitFor();
    await write(page, "second");
    await follower.getByText("stale", { exact: true }).waitFor();
    await follower.getByText('"<b>first</b>"').waitFor();
    await expectAccessible(page);
    await button(page, "From leader to follower1: cut").click();
    await follower.getByText('"second"').waitFor();

    await page.getByLabel("A click").selectOption("adds 50 ms");
    await page.getByLabel("both ways").check();
    await button(page, "From follower1 to follower2: connected").click();
    await button(page, "From follower2 to follower1: delayed by 50 ms").waitFor();
    await page.getByText("2 links cut or delayed.").waitFor();
    await button(page, "Repair all").click();
    await page.getByText("Healthy.").waitFor();
  });

  test("asks only before a risky quorum, and only a sweep is temporary", async () => {
    const page = await open(`${lab.url}/#/lab?part=quorum`);
    const config = async () => (await call("GET", `${lab.url}/via/leader/config`)).body;
    await button(page, "no delay").click();
    await page.getByText("Simulated network: no delay").waitFor();
    await expectClassLabels(page, /^(If time remains|\| The dots are).*/gm);
    await button(page, "0").click();
    await answerDialog(page, "Cancel");
    await button(page, "Try every quorum").click();
    await page.getByRole("row", { name: "2 no delay 40" }).waitFor();
    await button(page, "Clear").waitFor();
    expect(await page.locator("tbody th").allTextContents()).toEqual(["1", "2"]);
    expect(await config()).toEqual({ writeQuorum: 1, minDelay: "0ms", maxDelay: "0ms" });

    await button(page, "Clear").click();
    await page.getByText("Each write appears here as a dot.").waitFor();
    // The first write waits until the test has clicked Stop.
    await page.evaluate(`{
      const send = fetch;
      const released = new Promise((resolve) => { window.release = resolve; });
      window.fetch = async (url, init) => {
        if (init.method === "PUT") await released;
        return send(url, init);
      };
    } undefined`);
    await button(page, "Write 40 times").click();
    await button(page, "Stop").click();
    await page.evaluate("release()");
    await button(page, "Clear").waitFor();
    expect(await page.getByRole("row", { name: "no delay 40" }).count()).toBe(0);
  });

  test("freezes, stops, kills, promotes and starts nodes", async () => {
    const page = await open(lab.url);
    for (const name of ["Freeze", "Unfreeze", "Stop", "Start"]) {
      const control = button(page, `${name} follower2`).and(page.locator(":not([aria-disabled])"));
      await pressByKeyboard(page, control);
    }
    const hasRejoined = async () => (await lab.see()).follower2?.status?.synced === true;
    await waitUntil(hasRejoined, { what: "follower2 to be able to vote" });
    await button(page, "Kill leader").click();
    await page.getByText("There is no leader.").waitFor();
    await box(page, "leader").getByText("down").waitFor();
    await expectClassLabels(page, /^## Break things[^#]+/gm);
    await page.getByRole("link", { name: "Quorum and delay" }).click();
    await page.getByText("Start it again, or promote another node.").waitFor();
    await page.goBack();
    await button(page, "Promote follower1").click();
    await box(page, "follower1").getByText("now the leader").waitFor();
    await button(page, "Repair all").click();
    await box(page, "leader").getByText("now a follower").waitFor();
    for (const view of ["Lessons", "Overview"]) {
      await page.getByRole("link", { name: view }).click();
      await box(page, "follower1").getByText("now the leader").waitFor();
      await box(page, "leader").getByText("now a follower").waitFor();
      await box(page, "follower2").getByText("follower", { exact: true }).waitFor();
    }
    const deposed = await open(`${(await lab.see()).leader?.url}/`);
    await deposed.getByRole("banner").getByText('node "leader" (now a follower)').waitFor();
  });

  test("shows a key's replicas and the fixed quorum of a partitioned cluster", async () => {
    const partitioned = await startPartitionedLab();
    try {
      const page = await open(partitioned.url);
      await page.getByLabel("Send to").selectOption({ index: 1 });
      await write(page, "spread");
      await page.getByText('"spread"').nth(2).waitFor();
      await page.getByText("no replica here").waitFor();
      await page.getByText("primary", { exact: true }).waitFor();
      await page.getByRole("link", { name: "Quorum and delay" }).click();
      await page.getByText("A write waits for 2 replicas, including the primary.").waitFor();
    } finally {
      await partitioned.stop();
    }
  });
});
