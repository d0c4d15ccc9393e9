/** The faults page in a real browser, injecting faults into a real cluster. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { Browser } from "playwright-core";
import {
  hasBrowser,
  namelessControls,
  openPage,
  PHONE,
  sidewaysScroll,
  startBrowser,
} from "../support/browser.ts";
import { type LabCluster, startLabCluster } from "../support/lab-cluster.ts";

let browser: Browser;
let lab: LabCluster;

describe.skipIf(!hasBrowser)("the faults page", () => {
  beforeAll(async () => {
    [browser, lab] = await Promise.all([startBrowser(), startLabCluster()]);
  });

  afterAll(async () => {
    await Promise.all([browser.close(), lab.stop()]);
  });

  test("kills the leader, stays up, and repairs the cluster", async () => {
    const { page, faults, close } = await openPage(browser, lab.url);
    await page.getByRole("button", { name: "Kill leader" }).click();
    await page.getByText("There is no leader.").waitFor();
    await page.getByRole("button", { name: "Repair all" }).click();
    await page.getByText("Healthy.").waitFor();
    expect((await lab.see()).leader?.state).toBe("running");
    expect(faults).toEqual([]);
    await close();
  });

  test("cuts a link and marks the node with a stale value", async () => {
    const { page, faults, close } = await openPage(browser, lab.url);
    const follower = page.getByRole("listitem").filter({ hasText: "follower1" });
    const write = async (value: string) => {
      await page.getByLabel("Value").fill(value);
      await page.getByRole("button", { name: "Write", exact: true }).click();
    };
    await page.getByText("Healthy.").waitFor();
    await write("first");
    await follower.getByText('"first"').waitFor();
    await page.getByRole("button", { name: "From leader to follower1: connected" }).click();
    await page.getByRole("button", { name: "From leader to follower1: cut" }).waitFor();
    await write("second");
    await follower.getByText("stale", { exact: true }).waitFor();
    await follower.getByText('"first"').waitFor();
    await page.getByRole("button", { name: "From leader to follower1: cut" }).click();
    await follower.getByText('"second"').waitFor();
    expect(faults).toEqual([]);
    await close();
  });

  test("runs a lesson and shows whether the prediction was correct", async () => {
    const { page, faults, close } = await openPage(browser, lab.url, PHONE);
    const lessons = page.getByRole("region", { name: "Lessons" });
    await lessons.getByRole("button", { name: "Replication lag" }).click();
    await lessons.getByRole("button", { name: "The new value" }).click();
    await lessons.getByText("Not quite. The answer is: The old value.").waitFor();
    await lessons.getByText('"old price", version').waitFor();
    await lessons.getByRole("button", { name: "Run again" }).click();
    await lessons.getByRole("button", { name: "The old value" }).click();
    await lessons.getByText("Correct.", { exact: true }).waitFor();
    await lessons.getByRole("button", { name: "Run again" }).waitFor();
    expect(await sidewaysScroll(page)).toBe(0);
    expect(faults).toEqual([]);
    await close();
  });

  test("fits a phone and labels every control", async () => {
    const { page, faults, close } = await openPage(browser, lab.url, PHONE);
    await page.getByRole("button", { name: "Freeze follower2" }).waitFor();
    expect(await sidewaysScroll(page)).toBe(0);
    expect(await namelessControls(page)).toEqual([]);
    expect(faults).toEqual([]);
    await close();
  });
});
