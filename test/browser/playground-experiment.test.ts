import { describe, expect, test } from "bun:test";
import { Experiment } from "#playground/course/experiment.ts";
import { version } from "../../package.json";
import { hasBrowser } from "../support/browser/browser.ts";
import { consoleOpener, expectAccessible, pressByKeyboard } from "../support/browser/console.ts";
import { buttonOf, playgroundFile } from "../support/browser/playground.ts";

const urlOf = playgroundFile();

describe.if(hasBrowser)("the playground's experiment", () => {
  const open = consoleOpener();

  test("explains the flat curve of a constant delay, and why its replicas match", async () => {
    const page = await open(urlOf("experiment&from=50&to=50&versions=off"));
    await buttonOf(page, "Run the experiment").click();
    expect(await page.locator(".prediction .note").textContent()).toContain("delay is constant");
    const measured = page.locator(".prediction td:nth-of-type(2)");
    expect(await measured.allTextContents()).toEqual(Array(5).fill("50 ms"));
    expect(await page.locator("main").textContent()).toMatch(/replicas match.*no write overtakes/);
  });

  test("asks for a prediction, links its settings, and measures as Bun does", async () => {
    const page = await open(urlOf("experiment&slow=soon"));
    await page.getByText("This link is damaged").waitFor();
    await page.getByLabel("Longest delay").fill("100");
    await page.keyboard.press("Enter");
    await pressByKeyboard(page, buttonOf(page, "Make F slow"));
    await page.waitForURL(/#experiment&from=0&to=100&slow=200&seed=1&versions=on$/);
    await page.reload();
    await pressByKeyboard(page, page.getByLabel("Quorum 5"), "Home");
    expect(await page.getByText("theory").count()).toBe(0);
    await expectAccessible(page);
    await pressByKeyboard(page, buttonOf(page, "Run the experiment"));
    await page.getByText(/2\d\d ms too low at quorum 5/).waitFor();
    await page.getByText("5 confirmations, and the last came from F").waitFor();
    await page.getByText("All six replicas match").waitFor();
    await page.locator(".curve circle").nth(100).click({ force: true });
    await page.getByText("It waited for 4 confirmations").waitFor();
    await pressByKeyboard(page, page.getByRole("slider"), "Home");
    await page.getByText("It waited for 1 confirmation").waitFor();
    await expectAccessible(page);
    const download = async (kind: string) => {
      const started = page.waitForEvent("download");
      await pressByKeyboard(page, buttonOf(page, `Download ${kind}`));
      return Bun.file(await (await started).path()).text();
    };
    const inBun = new Experiment({ minDelayMs: 0, maxDelayMs: 100, slowMs: 200 }, 1);
    while (!inBun.isDone) inBun.step();
    const rows = (await download("CSV")).split("\n");
    expect(rows[0]).toEndWith(",seed,versions,kvnode_version");
    expect(rows[1]).toEndWith(`,1,on,${version}`);
    const column = rows.flatMap((row) => row.split(",")[4] ?? []);
    const means = inBun.results.map(({ meanMs }) => meanMs.toFixed(3));
    expect(column).toEqual(["simulated_mean_ms", ...means]);
    expect((await download("PNG")).slice(1, 4)).toBe("PNG");
    await pressByKeyboard(page, page.getByLabel("Versions:"), "Space");
    await page.waitForURL(/&versions=off$/);
    await page.reload();
    await pressByKeyboard(page, buttonOf(page, "Run the experiment"));
    await page.getByText("Some replicas still differ at the end").waitFor();
    await expectAccessible(page);
    await page.getByLabel("Shortest delay").fill("1500");
    await page.keyboard.press("Enter");
    await page.getByText("must not exceed").waitFor();
  });
});
