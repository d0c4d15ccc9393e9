/** Admits a leader's downloads of RDB files, and bounds their memory. See DESIGN.md. */
import type { Cancel } from "#base/clock.ts";
import { moreProcessMemory } from "#base/text/terms.ts";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import {
  type RdbAnswer,
  type RdbRequest,
  type RdbScope,
  type RdbSource,
  UNREAD_MS_MAX,
} from "../../redis/session/rdb-source.ts";
import { Download, type DownloadParts } from "./download.ts";
import { KEPT_SHARE } from "./encode-rdb.ts";

/**
 * The most downloads that may be active at once. With more, each would be slower, and would keep
 * the old values of overwritten keys in memory for longer.
 */
const ACTIVE_MAX = 2;
/** A download that has not been read for this long no longer counts as active. */
const ACTIVE_MS = 1_000;
const OPEN_MAX = 16;
/** No new download starts while the open downloads hold this fraction of MAX_MEMORY or more. */
const ADMITTING_SHARE = 1 / 16;
const CHECK_EVERY_MS = 100;

const DEPOSED = "The leader has changed during the backup; try again.";

export class Downloads implements RdbSource {
  readonly #parts: DownloadParts;
  readonly #open = new Map<string, Download>();
  #lastId = 0;
  #cancelChecks: Cancel | undefined;

  constructor(peers: Pick<Peers, "serve">, parts: Omit<DownloadParts, "check">) {
    this.#parts = { ...parts, check: this.#check };
    peers.serve("rdb", (request) => this.answer(request as RdbRequest));
  }

  answer([verb, argument]: RdbRequest): RdbAnswer | undefined {
    if (verb === "open") return this.#start(argument);
    if (verb === "read") return this.#open.get(argument)?.read();
    return this.#close(argument) ? ["end"] : undefined;
  }

  #start(scope: RdbScope): RdbAnswer | undefined {
    const { clock, hello } = this.#parts.node;
    const leader = this.#leader;
    if (leader === undefined) return undefined;
    if (!this.#hasRoom()) return ["wait"];
    const id = `${hello.instance}/${++this.#lastId}`;
    this.#open.set(id, new Download(leader, scope, this.#parts));
    this.#cancelChecks ??= clock.every(CHECK_EVERY_MS, this.#check);
    return ["opened", id];
  }

  get #leader() {
    return this.#parts.node.groups.get(0)?.leader?.proposer;
  }

  #hasRoom(): boolean {
    const { clock, memory } = this.#parts.node;
    const all = [...this.#open.values()];
    const active = all.filter(({ askedAtMs }) => clock.nowMs() - askedAtMs < ACTIVE_MS);
    const heldBytes = all.reduce((sum, it) => sum + it.keptBytes + it.unreadBytes, 0);
    const hasMemory = heldBytes < ADMITTING_SHARE * memory.processLimitBytes;
    return hasMemory && active.length < ACTIVE_MAX && all.length < OPEN_MAX;
  }

  #close(id: string): boolean {
    this.#open.get(id)?.fail("The download was closed.");
    const wasOpen = this.#open.delete(id);
    if (this.#open.size === 0) {
      this.#cancelChecks?.();
      this.#cancelChecks = undefined;
    }
    return wasOpen;
  }

  readonly #check = (): void => {
    const { clock, memory } = this.#parts.node;
    for (const [id, download] of this.#open) {
      // Close an abandoned download. The node that was reading it may have crashed.
      if (clock.nowMs() - download.askedAtMs > UNREAD_MS_MAX) this.#close(id);
      else if (download.leader !== this.#leader) download.fail(DEPOSED);
    }
    let keptBytes = 0;
    for (const download of [...this.#open.values()].sort((a, b) => a.keptBytes - b.keptBytes)) {
      keptBytes += download.keptBytes;
      if (keptBytes <= KEPT_SHARE.most * memory.processLimitBytes) continue;
      download.fail(
        "So much data changed during the backup that its earlier values do not fit in memory; " +
          `try again, or ${moreProcessMemory()}.`,
      );
    }
  };
}
