/** Uses the playground's page as a learner does. */
import { beforeAll } from "bun:test";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Locator, Page } from "playwright-core";
import { movesOf } from "#playground/course/moves.ts";
import { gzippedPlayground } from "#server/http/pages/playground-file.ts";
import { temporaryDirectories } from "../runner/temporary-directory.ts";

/** Builds the page before a file's tests. The result gives its URL with a fragment. */
export function playgroundFile(): (fragment?: string) => string {
  const newDirectory = temporaryDirectories();
  let file = "";
  beforeAll(async () => {
    file = join(newDirectory(), "playground.html");
    await Bun.write(file, Bun.gunzipSync(await gzippedPlayground()));
  });
  return (fragment) => pathToFileURL(file).href + (fragment ? `#${fragment}` : "");
}

export const buttonOf = (page: Page, name: string) =>
  page.getByRole("button", { name, exact: true });

const selectorOf = (move: string) => `[data-move="${move}"], [data-move^="${move}-"]`;

/** Makes these moves by clicking the page's controls. */
export async function clickMoves(
  page: Page,
  script: string,
  press = (control: Locator) => control.click(),
): Promise<void> {
  const controlOf = (move: string) => page.locator(selectorOf(move)).first();
  for (const move of movesOf(script)) {
    const [name, first, , key, level] = move.split(" ");
    if (name === "play") await press(buttonOf(page, "Play"));
    else if (name === "until") {
      while (!(await controlOf(`drop ${first}`).isVisible())) await buttonOf(page, "Next").click();
    } else {
      for (const choice of key === undefined ? [] : [first, key, level]) {
        const radio = page.locator(`.moves input[value="${choice}"]:not(:checked)`);
        if (await radio.isVisible()) await radio.click();
      }
      const control = controlOf(move);
      const menu = page
        .locator(".actions", { has: page.locator(selectorOf(move)) })
        .first()
        .locator(".more");
      if (!(await control.isVisible()) && (await menu.isVisible())) await menu.click();
      await press(control);
    }
  }
}
