import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { gzippedPlayground } from "../../src/http/pages/playground-file.ts";
import { Experiment } from "../../src/playground/experiment.ts";
import { hasBrowser } from "../support/browser.ts";
import { consoleOpener, expectAccessible, pressByKeyboard } from "../support/console.ts";
import { buttonOf } from "../support/playground.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";

describe.if(hasBrowser)("the playground's experiment", () => {
  const [open, newDirectory] = [consoleOpener(), temporaryDirectories()];

  test("runs by itself, shows a write, and downloads the same means as Bun measures", async () => {
    const file = join(newDirectory(), "playground.html");
    await Bun.write(file, Bun.gunzipSync(await gzippedPlayground()));
    const page = await open(`${pathToFileURL(file)}#experiment`);
    await page.getByText("All six replicas match").waitFor();
    await page.locator(".curve circle").last().click({ force: true });
    await page.getByText("It waited for 5 confirmations").waitFor();
    await pressByKeyboard(page, page.getByRole("slider"), "Home");
    await page.getByText("It waited for 1 confirmation").waitFor();
    await page.getByLabel("Shortest delay").fill("1500");
    await page.keyboard.press("Enter");
    await page.getByText("must not exceed").waitFor();
    await expectAccessible(page);
    const download = async (kind: string) => {
      const started = page.waitForEvent("download");
      await pressByKeyboard(page, buttonOf(page, `Download ${kind}`));
      return Bun.file(await (await started).path()).text();
    };
    const inBun = new Experiment({ minDelayMs: 0, maxDelayMs: 1_000 }, 1);
    while (!inBun.isDone) inBun.step();
    const column = (await download("CSV")).split("\n").flatMap((row) => row.split(",")[4] ?? []);
    const means = inBun.results.map(({ meanMs }) => meanMs.toFixed(3));
    expect(column).toEqual(["simulated_mean_ms", ...means]);
    expect((await download("PNG")).slice(1, 4)).toBe("PNG");
  });
});
