/** The Overview of a partitioned cluster, in a real browser. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { hasBrowser } from "../support/browser/browser.ts";
import {
  answerDialog,
  boxOf,
  cardOf,
  consoleOpener,
  expectAccessible,
  pressByKeyboard,
} from "../support/browser/console.ts";
import { call } from "../support/http/call.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { startCluster } from "./cluster-processes.ts";

const PARTITIONS = 16;
const nodes = new Nodes();
let controller: GroupNode;

function rowOf(page: Page, worker: string) {
  const has = page.getByRole("heading", { name: worker });
  return page.getByRole("list", { name: "Workers" }).getByRole("listitem").filter({ has });
}

describe.skipIf(!hasBrowser)("the overview of a partitioned cluster", () => {
  const open = consoleOpener();
  beforeAll(async () => {
    controller = await startCluster(nodes, PARTITIONS);
  });
  afterAll(() => nodes[Symbol.asyncDispose]());

  test("finds a partition by key, by number and by pointing at the map", async () => {
    const page = await open(controller.url);
    await page.getByText(`All ${PARTITIONS} partitions have 3 replicas on 4 workers.`).waitFor();
    const map = cardOf(page, "Partitions");
    const { partition } = (await call("GET", `${controller.url}/map?key=demo`)).body;
    const field = map.getByLabel("Partition number or key");
    await field.fill("demo");
    await field.press("Enter");
    await map.getByText(`Partition ${partition} (for key demo)`).waitFor();
    await field.fill("7");
    await field.press("Enter");
    await map.getByText("Partition 7 in generation").waitFor();
    await pressByKeyboard(page, map.getByRole("button", { name: "Next partition" }));
    await map.getByText("Partition 8 in generation").waitFor();
    await rowOf(page, "worker1")
      .getByRole("img")
      .hover({ position: { x: 2, y: 2 } });
    await map.getByText("Partition 0 in generation").waitFor();
    expect(await map.locator(".looked li").count()).toBe(3);
    expect(await map.locator(".strip-ring").count()).toBe(4);
    await expectAccessible(page);
  });

  test("at a worker, drains another after a question, and outlives the controller", async () => {
    const { workers } = (await call("GET", `${controller.url}/workers`)).body;
    const page = await open(workers[0].address);
    const drain = page.getByRole("button", { name: "Drain worker3" });
    await pressByKeyboard(page, drain);
    await answerDialog(page, "Cancel");
    expect(await drain.and(page.locator(":focus")).count()).toBe(1);
    await page.keyboard.press("Enter");
    await answerDialog(page, "Drain worker3");
    await boxOf(page, "worker3").getByText("draining").waitFor();
    await rowOf(page, "worker3").getByText(", 0 primaries").waitFor();
    await page.getByRole("button", { name: "Drain worker4" }).click();
    await answerDialog(page, "Drain worker4");
    await page.getByText("Each partition has 3 replicas, but only 2 workers can hold").waitFor();
    await page.getByRole("button", { name: "Stop draining worker4" }).click();
    await rowOf(page, "worker4").getByText("up", { exact: true }).waitFor();
    await pressByKeyboard(page, page.getByRole("button", { name: "Stop draining worker3" }));
    await rowOf(page, "worker3").getByText("up", { exact: true }).waitFor();

    await nodes.kill(["controller"]);
    await page.getByText("The controller is not responding.").waitFor();
    await boxOf(page, "controller").getByText("down").waitFor();
    await boxOf(page, "worker2")
      .getByText(/^leads \d+ of \d+$/)
      .waitFor();
    await cardOf(page, "Partitions").getByText("the last map that this worker received").waitFor();
    await rowOf(page, "worker2")
      .getByRole("img", { name: /primary: \d+ partition/ })
      .waitFor();
    nodes.restart("controller");
    await boxOf(page, "controller").getByText("down").waitFor({ state: "detached" });
    await nodes.placed(controller, { timeoutMs: 20_000 });
  });

  test("shows a killed worker, and says when its own controller has stopped", async () => {
    const page = await open(controller.url);
    await nodes.kill(["worker2"]);
    await boxOf(page, "worker2").getByText("down").waitFor();
    await page.getByText(`all ${PARTITIONS} partitions have 3 replicas on 3 workers.`).waitFor();
    await rowOf(page, "worker2").getByText(", 0 primaries").waitFor();

    await nodes.kill(["controller"]);
    await page.getByText("failover needs a controller").waitFor();
    nodes.restart("controller");
    await page.getByText("worker2 is down.").waitFor();
  });
});
