/** The interface between a page and the browser code that runs it. */
import type { Listen } from "./net/event-stream.ts";
import type { Ask } from "./net/reply.ts";
import type { Tree } from "./tree.ts";

export interface Page {
  /** Renders the page's current state. */
  view(): readonly Tree[];
  /**
   * Handles a user action. `name` comes from `data-do`, and `fields` are the form's fields or the
   * button's `data-` attributes.
   */
  act(name: string, fields: Fields): void | Promise<void>;
  /** The title of the browser tab. */
  title(): string;
  /** Fetches the latest status. Resolves to false if the server did not respond. */
  refresh(): Promise<boolean>;
  /** Reports whether the tab is hidden. A hidden page sends no requests. */
  setHidden(hidden: boolean): void;
}

export type Fields = Readonly<Record<string, string | undefined>>;

export interface PageParts {
  readonly ask: Ask;
  readonly listen: Listen;
  /** Schedules a redraw. It is cheap to call often. */
  readonly redraw: () => void;
  /** The wall-clock time in Unix ms. */
  readonly now: () => number;
}
