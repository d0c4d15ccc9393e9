/**
 * Tells all nodes which keys the leaders on this node change. It does so only while some node has
 * clients that use CLIENT TRACKING.
 */

import type { Cancel, Clock } from "#base/clock.ts";
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import type { ChangeObserver, Proposer, Writer } from "#core/contracts/interfaces/proposer.ts";
import type { Write } from "#core/entries/formats/entry.ts";
import { clientKey } from "#core/entries/keys/databases.ts";
import { covers, isInternal } from "#core/entries/keys/internal-keys.ts";

export const REPORT_EVERY_MS = 500;
/** The broadcasts stop this long after a node last asked for changes. */
const LEASE_MS = 3_000;
/**
 * The size limit for the changes of one event loop turn. Beyond it, the changes are dropped and a
 * message number is skipped. The missing number makes clients flush their caches, which is much
 * cheaper than sending every key.
 */
const TURN_BYTES_MAX = 8 * 1024 * 1024;
const ITEM_BYTES = 64;
const MESSAGE_ITEMS_MAX = 1_000;

/**
 * The kinds of items in a message. An item is one of these letters, a number, a space and a text.
 * - `changed` and `read` have a connection's ID and a key.
 * - `leads` has a partition and its epoch.
 * - `flushed` has 0 and a key prefix.
 */
export const ITEM = { changed: "c", read: "r", flushed: "f", leads: "l" } as const;

export interface ChangesParts {
  readonly peers: Pick<Peers, "serve" | "broadcast">;
  readonly clock: Clock;
  leaders(): readonly Proposer[];
}

export class Changes implements ChangeObserver {
  readonly #parts: ChangesParts;
  readonly #deliver: (message: readonly string[]) => void;
  #items: string[] = [];
  #bytes = 0;
  /** The prefixes, in their stored form, for which `#items` has a `flushed` item. */
  #flushed: string[] = [];
  /** The number of the last message. A number is skipped wherever changes were left out. */
  #serial = 0;
  #leasedAtMs = 0;
  #stop: Cancel | undefined;

  /** `deliver` gets this node's own copy of each message. */
  constructor(parts: ChangesParts, deliver: (message: readonly string[]) => void) {
    this.#parts = parts;
    this.#deliver = deliver;
  }

  /**
   * Keeps the broadcasts going, because a node has asked for changes. If `isNew`, that node is
   * waiting for its first reports, so they are sent at once.
   */
  lease(isNew: boolean): void {
    const { clock } = this.#parts;
    this.#leasedAtMs = clock.nowMs();
    this.#stop ??= clock.every(REPORT_EVERY_MS, () => this.#tick());
    if (isNew) this.#tick();
  }

  /**
   * Starts to observe a leader's writes, and reports that to all nodes once the followers have
   * confirmed its leadership.
   */
  report(leader: Proposer | undefined): void {
    if (leader === undefined || this.#stop === undefined) return;
    leader.observer = this;
    // A leader that can't write also can't remove expired keys, so it sends no report. Missing
    // reports make clients flush their caches, which removes the expired keys from them.
    if (leader.refusal !== undefined) return;
    Promise.try(() => leader.confirmLeadership()).then(
      () => leader.observer && this.#add(ITEM.leads, leader.partition ?? 0, `${leader.epoch}`),
      () => {},
    );
  }

  wrote(writes: readonly Write[], writer: Writer | undefined, leader: Proposer): void {
    const { replica } = leader;
    // Don't report deleted keys that a flush already covers. A partition does report them, because
    // its clients' nodes may skip a repeated flush; see `Tracker.deletes`.
    const isFlushing = replica.hasHiddenKeys || this.#flushed.length > 0;
    const omitsFlushed = isFlushing && leader.partition === undefined;
    // A batch of requests deletes a hidden key after setting it, and a client may have read it
    // in between. So only background work may leave out hidden keys.
    const isFlushed = (key: string) =>
      this.#flushed.some((prefix) => covers(prefix, key)) ||
      (writer === undefined && replica.isHidden(key));
    for (const { key, value } of writes) {
      if (isInternal(key) || (omitsFlushed && value === undefined && isFlushed(key))) continue;
      this.#add(ITEM.changed, writer?.client ?? 0, key);
    }
  }

  read(key: string, client: number): void {
    this.#add(ITEM.read, client, key);
  }

  flushing(prefix: string): void {
    if (!this.#flushed.includes(prefix)) this.#flushed.push(prefix);
    this.#add(ITEM.flushed, 0, prefix);
  }

  #tick(): void {
    const { clock, leaders } = this.#parts;
    if (clock.nowMs() - this.#leasedAtMs < LEASE_MS) {
      for (const leader of leaders()) this.report(leader);
      return;
    }
    for (const leader of leaders()) leader.observer = undefined;
    this.#stop?.();
    this.#stop = undefined;
    this.#send();
    this.#serial += 1;
  }

  #add(letter: string, number: number, key: string): void {
    if (this.#bytes === 0) this.#parts.clock.endOfTurn(this.#send);
    this.#bytes += ITEM_BYTES + key.length;
    if (this.#bytes > TURN_BYTES_MAX) this.#items.length = 0;
    else this.#items.push(`${letter}${number} ${bytesOfKey(clientKey(key))}`);
  }

  readonly #send = (): void => {
    const items = this.#items;
    if (this.#bytes > TURN_BYTES_MAX) this.#serial += 1;
    this.#items = [];
    this.#flushed = [];
    this.#bytes = 0;
    for (let at = 0; at < items.length; at += MESSAGE_ITEMS_MAX) {
      const message = [`${++this.#serial}`, ...items.slice(at, at + MESSAGE_ITEMS_MAX)];
      this.#parts.peers.broadcast("tracking", message);
      this.#deliver(message);
    }
  };
}
