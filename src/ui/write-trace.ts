/** One write under the microscope: asks the leader for it. How it looks: microscope-view.ts. */
import type { SeenWrite } from "../api/write-trace.ts";
import type { PageParts } from "./page.ts";
import { failureNote, type Note } from "./parts.ts";
import { wasAway } from "./placed-copies.ts";

const KEY_PATH = "/kv/lab%2Fwrite";
/** How often it asks again for copies that are still on their way; then the page's refresh does. */
const LOOKS_MAX = 10;
const LOOK_AGAIN_MS = 100;

export class WriteTracePoller {
  readonly #parts: Pick<PageParts, "ask" | "redraw">;
  /** The last one that was seen, whoever wrote it. */
  seen: SeenWrite | undefined;
  note: Note | undefined;
  /** Its own write is on its way. */
  busy = false;
  #count = 0;

  constructor(parts: Pick<PageParts, "ask" | "redraw">) {
    this.#parts = parts;
  }

  /** Asks for the last write, which also has the next one looked at. */
  async observe(): Promise<void> {
    const { body } = await this.#parts.ask({ path: "/lab/write" });
    this.seen = (body.write as SeenWrite | null | undefined) ?? this.seen;
    this.#parts.redraw();
  }

  /** Writes once, and looks until every copy that left is confirmed. */
  async write(): Promise<void> {
    if (this.busy) return;
    this.busy = true;
    await this.observe();
    this.#count += 1;
    const body = `{"value":${this.#count}}`;
    const reply = await this.#parts.ask({ method: "PUT", path: KEY_PATH, body });
    this.note = reply.ok ? undefined : failureNote(reply, { isWrite: true });
    for (let looks = 0; looks < LOOKS_MAX; looks++) {
      await this.observe();
      if (this.seen?.copies.every((copy) => wasAway(copy) || copy.confirmedMs !== null)) {
        break;
      }
      await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS));
    }
    this.busy = false;
    this.#parts.redraw();
  }
}
