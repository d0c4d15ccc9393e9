/** Measures how fast one catch-up crosses its link, and how much of it is left. */
import type { Clock } from "#base/clock.ts";
import { ENTRY_BYTES } from "../../entries/indexed-store.ts";
import type { Replica } from "../../entries/replica.ts";
import type { PeerLink } from "../../links/peer-link.ts";

/** One round trip of data keeps the link busy. The rest lets the rate grow, and covers commits. */
const ROUND_TRIPS_IN_FLIGHT = 3;

export class CatchUpMeter {
  readonly #peer: Pick<PeerLink, "counts">;
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #sinceMs: number;
  /** Where it began and where its last page ends, among the bytes of the connection. */
  readonly #start: number;
  #end = 0;
  #sentEntries = 0;
  #sentBytes = 0;

  constructor(peer: Pick<PeerLink, "counts">, clock: Pick<Clock, "nowMs">) {
    this.#peer = peer;
    this.#clock = clock;
    this.#sinceMs = clock.nowMs();
    this.#start = peer.counts.arrivedBytes;
  }

  get elapsedMs(): number {
    return this.#clock.nowMs() - this.#sinceMs;
  }

  /** How much may be in flight. More would only delay the link's other messages. */
  get windowBytes(): number {
    const { arrivedBytes, emptyRoundTripMs } = this.#peer.counts;
    const bytesPerMs = (arrivedBytes - this.#start) / Math.max(1, this.elapsedMs, emptyRoundTripMs);
    return ROUND_TRIPS_IN_FLIGHT * emptyRoundTripMs * bytesPerMs;
  }

  /** How much of the pages has arrived, including a part of one. */
  get doneBytes(): number {
    return Math.max(0, this.#sentBytes - Math.max(0, this.#end - this.#peer.counts.arrivedBytes));
  }

  /** Called right after a page is sent. */
  sent(entries: number, bytes: number): void {
    this.#sentEntries += entries;
    this.#sentBytes += bytes;
    this.#end = this.#peer.counts.sentBytes;
  }

  /** The unsent entries count as large as the sent ones, or as the others if those are larger. */
  leftBytes(unsent: number, { size, bytes }: Pick<Replica, "size" | "bytes">): number {
    const others = Math.max(1, unsent, size - this.#sentEntries);
    const othersBytes = Math.max(bytes - this.#sentBytes, others * ENTRY_BYTES);
    const likeSent = (unsent * this.#sentBytes) / Math.max(1, this.#sentEntries);
    const likeOthers = unsent * (othersBytes / others - ENTRY_BYTES);
    const unsentBytes = Math.min(othersBytes, Math.max(likeSent, likeOthers));
    return unsentBytes + this.#sentBytes - this.doneBytes;
  }
}
