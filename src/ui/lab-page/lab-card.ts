/** The interface of a card on the faults page. */
import type { Fields } from "../page.ts";
import type { Tree } from "../tree.ts";

export interface LabCard {
  view(): Tree;
  /** Called for every user action on the page, with the name from `data-do`. */
  act(name: string, fields: Fields): void | Promise<void>;
}
