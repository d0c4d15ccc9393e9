/** Tracks which process runs at each address, and rejects those whose release is too old. */

import type { Logger } from "#base/logging/log.ts";
import type { HelloMessage } from "../contracts/protocol/messages.ts";
import { FEATURE_LEVEL_MIN, lacksLevel, runsOldRelease } from "../contracts/protocol/protocol.ts";
import type { FeatureLevel } from "./feature-level.ts";
import type { LinkRefusals } from "./refusals.ts";

export interface BuildsParts {
  readonly level: FeatureLevel;
  readonly refusals: LinkRefusals;
  readonly logger: Logger;
}

export class Builds {
  /** This node's own feature level. */
  readonly level: FeatureLevel;
  readonly #parts: BuildsParts;
  /** By address, the `hello` of the node that last replied there or advertised it. */
  readonly #known = new Map<string, HelloMessage>();
  /** By address, the name of the node that was there before. */
  readonly #formerNames = new Map<string, string>();
  /** By address, the process there that was last rejected, and why. */
  readonly #rejections = new Map<string, { instance: string; reason: string }>();

  constructor(parts: BuildsParts) {
    this.#parts = parts;
    this.level = parts.level;
  }

  /** Why the sender of this `hello` is too old for a link, if it is. */
  rejectionOf({ node, featureLevelMax }: HelloMessage): string | undefined {
    if (featureLevelMax < FEATURE_LEVEL_MIN) return runsOldRelease(node);
    const level = this.level.current;
    return featureLevelMax < level ? lacksLevel(node, level) : undefined;
  }

  /** Shows in the status that a peer is too old, and logs that once while the peer keeps trying. */
  rejected(address: string, { node: peer, instance }: HelloMessage, reason: string): void {
    const { refusals, logger } = this.#parts;
    if (refusals.recent[address] !== reason)
      logger.error("peer.outdated", { peer, address, reason });
    refusals.note(address, reason);
    this.#rejections.set(address, { instance, reason });
  }

  /** Why a peer has just been rejected as too old, if one has. */
  get recentRejection(): string | undefined {
    const { recent } = this.#parts.refusals;
    const rejections = [...this.#rejections];
    return rejections.find(([address, { reason }]) => recent[address] === reason)?.[1].reason;
  }

  met(address: string, hello: HelloMessage): void {
    const name = this.#known.get(address)?.node ?? hello.node;
    if (name !== hello.node) this.#formerNames.set(address, name);
    this.#known.set(address, hello);
    // An upgraded node must not be shown as too old.
    if (this.#rejections.get(address)?.instance === hello.instance) return;
    if (this.#rejections.delete(address)) this.#parts.refusals.forget(address);
  }

  /** The ID of the process that last replied at this address or advertised it. */
  instanceAt(address: string): string | undefined {
    return this.#known.get(address)?.instance;
  }

  /** The name of the node that another one has replaced at this address, if any. */
  formerNameAt(address: string): string | undefined {
    return this.#formerNames.get(address);
  }

  /** The node name for each of these addresses, if a node there has connected. */
  namesOf(addresses: readonly string[]): Record<string, string> {
    const names = addresses.map((address) => [address, this.#known.get(address)?.node]);
    return Object.fromEntries(names.filter(([, name]) => name !== undefined));
  }
}
