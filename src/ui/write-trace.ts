/** Fetches write traces from the leader. write-trace-view.ts renders them. */
import type { SeenWrite } from "../api/write-trace.ts";
import { failureNote, type Note } from "./old-parts.ts";
import type { PageParts } from "./page.ts";
import { wasDisconnected } from "./ranked-replicas.ts";

const KEY_PATH = "/kv/lab%2Fwrite";
/** How many times to poll for outstanding confirmations. After that, the page's refresh does it. */
const LOOKS_MAX = 10;
const LOOK_AGAIN_MS = 100;

export class WriteTracePoller {
  readonly #parts: Pick<PageParts, "ask" | "redraw">;
  /** The most recent traced write, from any client. */
  seen: SeenWrite | undefined;
  note: Note | undefined;
  /** Whether the card's own write is in progress. */
  busy = false;
  #count = 0;

  constructor(parts: Pick<PageParts, "ask" | "redraw">) {
    this.#parts = parts;
  }

  /** Fetches the last trace. The request also makes the leader trace the next write. */
  async observe(): Promise<void> {
    const { body } = await this.#parts.ask({ path: "/lab/write" });
    this.seen = (body.write as SeenWrite | null | undefined) ?? this.seen;
    this.#parts.redraw();
  }

  /** Writes once, then polls until every connected follower has confirmed the write. */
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
      if (this.seen?.copies.every((copy) => wasDisconnected(copy) || copy.confirmedMs !== null)) {
        break;
      }
      await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS));
    }
    this.busy = false;
    this.#parts.redraw();
  }
}
