/**
 * Sets the upgrade marker when all members follow this leader over protocol 4 at the same time, and
 * passes it on. The marker is never cleared, so it needs no sequence number and no quorum: whoever
 * has it tells the others. In a partitioned cluster, it originates only from the controller.
 */
import { PROTOCOL } from "../../api/protocol.ts";
import { protocolOf } from "../../links/builds.ts";
import type { LeaderParts } from "./leadership.ts";

export class UpgradeCheck {
  readonly #parts: LeaderParts;
  /** By index, the followers that have joined over protocol 4, and whether they have the marker. */
  readonly #joined = new Map<number, boolean>();

  constructor(parts: LeaderParts) {
    this.#parts = parts;
  }

  /** Call it before the follower gets any entries, so that it stores the marker first. */
  joined(index: number, hasMarker: boolean): void {
    const { builds, peers } = this.#parts.links;
    const hello = peers[index]?.peer;
    if (hello !== undefined && protocolOf(hello) === PROTOCOL) {
      this.#joined.set(index, hasMarker);
    }
    if (hasMarker) {
      builds.markUpgraded();
    }
    this.check();
  }

  left(index: number): void {
    this.#joined.delete(index);
  }

  /** Sets the marker if it is due, and sends it to the followers that lack it. */
  check(): void {
    const { group, links, leadership } = this.#parts;
    const { builds, peers } = links;
    const hasController = leadership.copies.size > 0;
    if (!hasController && this.#joined.size === peers.length) {
      builds.markUpgraded();
    }
    if (!builds.upgraded) {
      return;
    }
    for (const [index, hasMarker] of this.#joined) {
      if (!hasMarker) {
        this.#joined.set(index, true);
        peers[index]?.send({ type: "upgraded", group, epoch: leadership.epoch });
      }
    }
  }
}
