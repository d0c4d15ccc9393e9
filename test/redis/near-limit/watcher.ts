/** Follows a database through `GET /watch`, in the background. */
import { EventReader, type ServerEvent } from "../../support/http/event-stream.ts";
import type { Place } from "../../upgrade/fleet.ts";
import { applyTo, type Item, type Outline } from "./outlines.ts";

export function itemsIn({ event, data }: ServerEvent): Item[] {
  if (event === "batch") return data.changes;
  return event === "put" || event === "delete" ? [data] : [];
}

export class Watcher implements Disposable {
  readonly database: number;
  readonly outline: Outline = new Map();
  readonly #reader: EventReader;
  /** Set once the watch has ended. */
  error: unknown;

  constructor({ url }: Place, database: number) {
    this.database = database;
    this.#reader = new EventReader(`${url}/watch?db=${database}`);
    this.#follow().catch((error) => (this.error = error));
  }

  async #follow(): Promise<void> {
    for (;;) {
      const event = await this.#reader.next();
      if (event.event === "reset") this.outline.clear();
      for (const item of itemsIn(event)) applyTo(this.outline, item);
    }
  }

  [Symbol.dispose](): void {
    this.#reader.close();
  }
}
