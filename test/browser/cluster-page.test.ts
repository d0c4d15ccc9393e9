/** The controller's page in a real browser, on a real cluster whose workers fail and restart. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import {
  hasBrowser,
  namelessControls,
  openPage,
  PHONE,
  sidewaysScroll,
  startBrowser,
  type WatchedPage,
} from "../support/browser.ts";
import { call } from "../support/call.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";
import { waitUntil } from "../support/wait-until.ts";
import { type Cluster, startCluster } from "./cluster-processes.ts";

const PARTITIONS = 32;

const makeDirectory = temporaryDirectories();

let browser: Browser;
let cluster: Cluster;
let opened: WatchedPage | undefined;

async function open(options?: BrowserContextOptions): Promise<Page> {
  opened = await openPage(browser, cluster.url, options);
  return opened.page;
}

const inCard = (page: Page, name: string) => page.getByRole("region", { name });

const rowOf = (page: Page, worker: string) => page.locator(`[data-worker-row=${worker}]`);

/** Reads a worker's number of primaries from its strip's screen reader label. */
async function primariesOf(page: Page, worker: string): Promise<number> {
  const label = (await rowOf(page, worker).locator("svg").getAttribute("aria-label")) ?? "";
  return Number(/primary: (\d+) partition/.exec(label)?.[1] ?? 0);
}

async function write(page: Page, key: string, value: string): Promise<void> {
  const card = inCard(page, "Write Key");
  await card.getByLabel("Key", { exact: true }).fill(key);
  await card.getByLabel("Value").fill(value);
  await card.getByRole("button", { name: "Write" }).click();
  await card.getByText("Written.").waitFor();
}

describe.skipIf(!hasBrowser)("a controller's page", () => {
  beforeAll(async () => {
    const options = { workers: 4, partitions: PARTITIONS, makeDirectory };
    [browser, cluster] = await Promise.all([startBrowser(), startCluster(options)]);
  });

  afterEach(async () => {
    const { faults } = opened ?? { faults: [] };
    await opened?.close();
    opened = undefined;
    expect(faults).toEqual([]);
  });

  afterAll(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  test("writes a key, reads it from each worker, and shows its partition", async () => {
    const page = await open();
    await page.getByText(`All ${PARTITIONS} partitions have 3 replicas on 4 workers.`).waitFor();
    await write(page, "demo-key", "demo-value");
    const { partition } = (await call("GET", `${cluster.url}/map?key=demo-key`)).body;
    await page.getByText(`Partition ${partition} (for key demo-key)`).waitFor();

    const read = inCard(page, "Read Key");
    await read.getByLabel("Key", { exact: true }).fill("demo-key");
    for (const worker of cluster.ids) {
      await read.getByLabel("Send to").selectOption(worker);
      await read.getByRole("button", { name: "Read" }).click();
      await read.getByText('"demo-value"').waitFor();
      await read.getByText(/^Version \d+\.1, from worker\d/).waitFor();
    }
    await read.getByLabel("Send to").selectOption("every worker");
    await read.getByRole("button", { name: "Read" }).click();
    await read.getByText("4 of 4 workers responded, all with the same version.").waitFor();

    const list = inCard(page, "List Keys");
    await list.getByRole("button", { name: "List" }).click();
    await list.getByRole("rowheader", { name: "demo-key" }).waitFor();
  });

  test("finds a partition by number or by hovering over the map", async () => {
    const page = await open();
    const map = inCard(page, "System Status");
    await map.getByLabel("Find a partition by number or key").fill("7");
    await map.getByRole("button", { name: "Find" }).click();
    await map.getByText("Partition 7 in generation").waitFor();
    await map.getByRole("button", { name: "Next partition" }).click();
    await map.getByText("Partition 8 in generation").waitFor();
    await rowOf(page, "worker1")
      .locator("svg")
      .hover({ position: { x: 2, y: 2 } });
    await map.getByText("Partition 0 in generation").waitFor();
    expect(await map.locator(".members li").count()).toBe(3);
    expect(await map.locator(".strip-ring").count()).toBe(4);
  });

  test("shows a killed worker going down, its partitions moving, and its return", async () => {
    const page = await open();
    await write(page, "before", "1");
    await waitUntil(async () => (await primariesOf(page, "worker2")) > 0, {
      what: "worker2 to become a primary",
    });
    await cluster.kill("worker2");
    await rowOf(page, "worker2").getByText("down").waitFor();
    await page.getByText("worker2 is down.").waitFor();
    await inCard(page, "Events").getByText("worker2 stopped sending heartbeats").waitFor();
    await page.getByText(`all ${PARTITIONS} partitions have 3 replicas on 3 workers.`).waitFor();
    expect(await primariesOf(page, "worker2")).toBe(0);
    const others = ["worker1", "worker3", "worker4"];
    const primaries = await Promise.all(others.map((worker) => primariesOf(page, worker)));
    expect(primaries.reduce((sum, each) => sum + each)).toBe(PARTITIONS);

    // Reads and writes continue, and a request to the dead worker gets a clear error.
    await write(page, "meanwhile", "2");
    const read = inCard(page, "Read Key");
    await read.getByLabel("Key", { exact: true }).fill("before");
    await read.getByLabel("Send to").selectOption("worker2 (down)");
    await read.getByRole("button", { name: "Read" }).click();
    await read.getByText("did not respond; check that it is running").waitFor();

    cluster.restart("worker2");
    await rowOf(page, "worker2").getByText("up", { exact: true }).waitFor();
    await page.getByText("Healthy.").waitFor();
    await waitUntil(async () => (await primariesOf(page, "worker2")) > 0, {
      what: "worker2 to get primaries again",
      timeoutMs: 20_000,
    });
    await cluster.allWell();
    await read.getByLabel("Level").selectOption("local");
    await read.getByLabel("Send to").selectOption("worker2");
    await read.getByRole("button", { name: "Read" }).click();
    await read.getByText(/^Version \d+\.\d+, from worker\d/).waitFor();
  });

  test("drains a worker after a confirmation, and undrains it", async () => {
    const page = await open();
    const { keyboard } = page;
    await page.getByRole("button", { name: "Drain worker3 …" }).focus();
    await keyboard.press("Enter");
    const question = page.getByRole("dialog", { name: "Drain worker3?" });
    await question.waitFor();
    await keyboard.press("Escape");
    await question.waitFor({ state: "detached" });
    expect(await rowOf(page, "worker3").getByText("draining", { exact: true }).count()).toBe(0);
    await keyboard.press("Enter");
    await question.waitFor();
    await keyboard.press("Tab");
    await keyboard.press("Enter");
    await rowOf(page, "worker3").getByText("draining", { exact: true }).waitFor();
    await rowOf(page, "worker3").getByText("0 replicas, 0 primaries").waitFor();
    await page.getByRole("button", { name: "Stop draining worker3" }).click();
    await waitUntil(async () => (await primariesOf(page, "worker3")) > 0, {
      what: "worker3 to get primaries again",
      timeoutMs: 20_000,
    });
  });

  test("a dialog that closes during a redraw restores the focus", async () => {
    const page = await open();
    await page.getByRole("button", { name: "Drain worker3 …" }).focus();
    await page.keyboard.press("Enter");
    const question = page.getByRole("dialog", { name: "Drain worker3?" });
    await question.waitFor();
    // Close and then redraw in one frame, so that the redraw runs before the `close` event.
    await page.evaluate(`
      const redraw = document.createElement("button");
      Object.assign(redraw.dataset, { do: "resize", width: "600" });
      document.body.append(redraw);
      requestAnimationFrame(() => document.querySelector("dialog").close());
      redraw.click();
    `);
    await question.waitFor({ state: "detached" });
    const focused = () => page.evaluate("document.activeElement.getAttribute('aria-label')");
    expect(await focused()).toBe("Drain worker3 …");
  });

  test("fits a phone in dark mode and labels every control", async () => {
    const page = await open({ ...PHONE, colorScheme: "dark" });
    await rowOf(page, "worker4").waitFor();
    expect(await sidewaysScroll(page)).toBe(0);
    expect(await namelessControls(page)).toEqual([]);
  });

  test("a worker's own page serves keys and links to the controller's", async () => {
    const { workers } = (await call("GET", `${cluster.url}/workers`)).body;
    opened = await openPage(browser, workers[0].address);
    const { page } = opened;
    await page.getByRole("link", { name: cluster.url }).waitFor();
    await write(page, "at-a-worker", "7");
    const read = inCard(page, "Read Key");
    expect(await read.getByLabel("Level").inputValue()).toBe("linearizable");
    await read.getByLabel("Key", { exact: true }).fill("at-a-worker");
    await read.getByRole("button", { name: "Read" }).click();
    await read.getByLabel("Value").getByText("7").waitFor();
  });

  test("reports that the controller is down, and recovers when it returns", async () => {
    const page = await open();
    await cluster.kill("controller");
    await page.getByText("controller is not responding.").waitFor();
    await page.getByText("failover is unavailable").waitFor();
    cluster.restart("controller");
    await page.getByText("Healthy.").waitFor();
  });
});
