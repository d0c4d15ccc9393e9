/** Uses the playground's page as a learner does. */
import type { Page } from "playwright-core";
import { movesOf } from "../../src/playground/moves.ts";

export const buttonOf = (page: Page, name: string) =>
  page.getByRole("button", { name, exact: true });

const selectorOf = (move: string) => `[data-move="${move}"], [data-move^="${move}-"]`;

/** Makes these moves by clicking the page's controls. */
export async function clickMoves(page: Page, script: string): Promise<void> {
  const controlOf = (move: string) => page.locator(selectorOf(move)).first();
  for (const move of movesOf(script)) {
    const [name, first, , key, level] = move.split(" ");
    if (name === "play") await buttonOf(page, "Play").click();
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
      await control.click();
    }
  }
}
