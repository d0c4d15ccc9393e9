/**
 * Turns the members of an in-memory group into unreliable peers. Their messages are altered,
 * lost, replayed, sent in protocol 3 or made up. Starting from real messages keeps most epochs
 * and sequence numbers plausible, so that the receiver gets far enough to act on the others.
 */
import * as fc from "fast-check";
import { FrameError } from "#base/encoding/codec.ts";
import type { Random } from "#base/random.ts";
import {
  type GroupMessage,
  isAnswer,
  type PeerMessage,
} from "#core/contracts/protocol/messages.ts";
import { PackedEntry, unpacked } from "#core/entries/formats/packed-entry.ts";
import type { Link } from "#core/links/network.ts";
import { decodeFrame, FrameEncoder } from "#server/transport/frames.ts";
import { between, chance, pick } from "../../../simulation/draw.ts";
import { arbitraryMessage } from "../../../support/data/arbitrary-messages.ts";
import type { MemoryNetwork } from "../../../support/in-process/memory-network.ts";

const ARBITRARY = (await fc.sample(arbitraryMessage, { numRuns: 600 })).filter(isOfGroup);
const ANSWERS: GroupMessage[] = ARBITRARY.filter(isAnswer);
const REQUESTS: GroupMessage[] = ARBITRARY.filter((message) => !isAnswer(message));
const BY_TYPE = Map.groupBy(ARBITRARY, ({ type }) => type);
/** The messages of an election are few, so they are altered more often. */
const FREQUENT_TYPES = /^(heartbeat|acknowledge|entries|positions|memory|preVote)$/;
const encoder = new FrameEncoder();

function isOfGroup(message: PeerMessage): message is GroupMessage {
  return "group" in message && message.type !== "leave";
}

/** Returns the message as its receiver decodes it, or undefined if it is no valid frame. */
function decoded(message: PeerMessage): PeerMessage | undefined {
  try {
    return decodeFrame(encoder.encode(message));
  } catch (error) {
    // The encoder throws a RangeError for a number that does not fit its field.
    if (error instanceof FrameError || error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Makes the links that are opened from now on send `instead(message)` for a group's messages. */
export function rewriteMessages(
  network: MemoryNetwork,
  instead: (message: GroupMessage) => PeerMessage[],
): void {
  const tapped = (link: Link) => {
    const send = link.send.bind(link);
    // This network throws on an invalid frame, which a node that was misled may send too.
    const sendValid = (bytes: number, message: PeerMessage) =>
      decoded(message) ? bytes + send(message) : bytes;
    link.send = (real) => (isOfGroup(real) ? instead(real).reduce(sendValid, 0) : send(real));
    return link;
  };
  const [connect, listen] = [network.connect.bind(network), network.listen.bind(network)];
  network.connect = (address, events) => tapped(connect(address, events));
  network.listen = (address, accept) => listen(address, (link) => accept(tapped(link)));
}

export class Tampering {
  /** The share of messages that are not simply delivered. */
  rate = 0;
  /** The types of the forged messages that were sent. */
  readonly forged = new Set<string>();
  readonly #random: Random;
  /** Every real message so far, in each direction. */
  readonly #requests: GroupMessage[] = [];
  readonly #answers: GroupMessage[] = [];

  constructor(network: MemoryNetwork, random: Random) {
    this.#random = random;
    rewriteMessages(network, (real) => {
      const sent = this.#instead(real);
      for (const each of sent) if (each !== real) this.forged.add(each.type);
      return sent;
    });
  }

  #instead(real: GroupMessage): PeerMessage[] {
    const random = this.#random;
    const [seen, arbitrary] = isAnswer(real)
      ? [this.#answers, ANSWERS]
      : [this.#requests, REQUESTS];
    seen.push(real);
    if (!chance(random, FREQUENT_TYPES.test(real.type) ? this.rate / 5 : this.rate)) return [real];
    const scope = { group: 0, ...("epoch" in real && { epoch: real.epoch }) };
    return pick(random, [
      () => [],
      () => [real, { ...pick(random, seen) }],
      () => [real, { ...this.#altered(pick(random, seen)), ...scope }],
      () => [real, { ...pick(random, arbitrary), ...scope }],
      () => [this.#altered(real), real],
      ...Array.from({ length: 6 }, () => () => [this.#altered(real)]),
    ])();
  }

  /** Changes the fields with one or two of the message's names, at any depth. */
  #altered(message: GroupMessage): GroupMessage {
    const random = this.#random;
    const names = namesIn(message).filter((name) => name !== "type" && name !== "group");
    const chosen = [pick(random, names), chance(random, 0.3) && pick(random, names)];
    const mixed = (real: unknown, other: unknown, name = ""): unknown => {
      if (chosen.includes(name)) return this.#changed(real, other);
      if (Array.isArray(real)) return real.map((item) => mixed(item, Object(other)[0]));
      if (typeof real !== "object" || real === null) return real;
      const fields = fieldsOf(real).map(([at, value]) => [at, mixed(value, Object(other)[at], at)]);
      return Object.fromEntries(fields);
    };
    return mixed(message, pick(random, BY_TYPE.get(message.type) ?? [message])) as GroupMessage;
  }

  #changed(real: unknown, arbitrary: unknown): unknown {
    const random = this.#random;
    if (typeof real === "boolean") return !real;
    if (typeof real !== "number" || chance(random, 0.1)) return arbitrary ?? real;
    const near = Math.max(0, real + between(random, -3, 3));
    return pick(random, [near, near, near, 0, real + 50, real + 50, Number.MAX_SAFE_INTEGER]);
  }
}

function fieldsOf(value: object): [string, unknown][] {
  return Object.entries(value instanceof PackedEntry ? unpacked(value) : value);
}

function namesIn(value: unknown): string[] {
  if (Array.isArray(value)) return namesIn(value[0]);
  if (typeof value !== "object" || value === null) return [];
  return fieldsOf(value).flatMap(([name, field]) => [name, ...namesIn(field)]);
}
