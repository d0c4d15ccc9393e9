/**
 * Encodes messages as frames. A frame consists of the protocol version, the message kind, and the
 * fields in order. Numbers are little-endian, and strings are length-prefixed UTF-8.
 *
 * Anyone who can reach the port can send a frame, so decoding arbitrary bytes either returns a
 * valid message or throws FrameError. The version comes first, so that a node with another version
 * is recognized regardless of what follows.
 */

import {
  BYTES,
  ByteReader,
  ByteWriter,
  COUNT,
  type Codec,
  constant,
  EPOCH,
  FLAG,
  FrameError,
  fields,
  NAME,
  optional,
  UINT32,
} from "#base/codec.ts";
import { invariant } from "#base/invariant.ts";
import type { ClockReading } from "#core/contracts/group-record.ts";
import type {
  AcknowledgeMessage,
  EntriesMessage,
  HeartbeatMessage,
  PeerMessage,
} from "#core/contracts/messages.ts";
import { OLD_PROTOCOL, PROTOCOL, type Protocol } from "#core/contracts/protocol.ts";
import type { Entry } from "#core/entries/entry.ts";
import {
  ACK,
  BUILDING,
  DISK,
  ENTRIES,
  HISTORY,
  IDENTITY,
  INCARNATION_RECORDS,
  KNOWN_POSITIONS,
  MEMBERSHIP,
  NEW_COUNT,
  OLD_ACK,
  OLD_ENTRIES,
  OLD_IDENTITY,
  OLD_PAGE,
  OLD_VOTE_STATE,
  PAGE,
  TEXTS,
  USAGE,
  VOTE_STATE,
} from "./frame-parts.ts";

type Kind = PeerMessage["type"];
type MessageOf<K extends Kind> = Extract<PeerMessage, { readonly type: K }>;

/** The codecs of a message's fields other than its kind. */
type Fields<K extends Kind, Known extends string = "type"> = {
  readonly [Name in Exclude<keyof MessageOf<K>, Known>]: Codec<MessageOf<K>[Name]>;
};

/** A message without an epoch: the link messages and `preVote`. */
function plain<K extends Kind>(type: K, others: Fields<K>): Codec<MessageOf<K>> {
  return fields({ type: constant(type), ...others } as never);
}

function inEpoch<K extends Kind>(
  type: K,
  others: Fields<K, "type" | "group" | "epoch">,
): Codec<MessageOf<K>> {
  return fields({ type: constant(type), group: UINT32, epoch: EPOCH, ...others } as never);
}

/**
 * The messages of every write have handwritten codecs, because iterating over fields takes twice as
 * long.
 */
function entriesMessage(entries: Codec<readonly Entry[]>): Codec<EntriesMessage> {
  return {
    write(to, message) {
      to.uint32(message.group);
      to.epoch(message.epoch);
      to.count(message.commitWatermark);
      entries.write(to, message.entries);
    },
    read: (from) => ({
      type: "entries",
      group: from.uint32(),
      epoch: from.epoch(),
      commitWatermark: from.count(),
      entries: entries.read(from),
    }),
  };
}

const ACKNOWLEDGE_MESSAGE: Codec<AcknowledgeMessage> = {
  write(to, { group, epoch, receivedBytes, ack }) {
    to.uint32(group);
    to.epoch(epoch);
    to.count(receivedBytes);
    ACK.write(to, ack);
  },
  read: (from) => ({
    type: "acknowledge",
    group: from.uint32(),
    epoch: from.epoch(),
    receivedBytes: from.count(),
    ack: ACK.read(from),
  }),
};

const HEARTBEAT_MESSAGE: Codec<HeartbeatMessage> = {
  write(to, { group, epoch, sequence, commitWatermark, stableWatermark, round, raisesHorizon }) {
    to.uint32(group);
    to.epoch(epoch);
    to.count(sequence);
    to.count(commitWatermark);
    to.count(stableWatermark);
    to.count(round);
    to.flag(raisesHorizon === true);
  },
  read: (from) => ({
    type: "heartbeat",
    group: from.uint32(),
    epoch: from.epoch(),
    sequence: from.count(),
    commitWatermark: from.count(),
    stableWatermark: from.count(),
    round: from.count(),
    raisesHorizon: from.flag(),
  }),
};

function fetchedMessage(entries: Codec<readonly Entry[]>) {
  return inEpoch("fetched", { incarnation: NAME, above: COUNT, upTo: COUNT, last: FLAG, entries });
}

function comparedWith(entries: Codec<readonly Entry[]>) {
  return { from: COUNT, upTo: COUNT, entries, absent: TEXTS };
}

/** The fields of `preVote` in both protocols. */
const PRE_VOTE = { group: UINT32, copy: COUNT, generation: COUNT };

const CLOCK = optional(fields<ClockReading>({ epoch: EPOCH, clockMs: COUNT, timeOfDayMs: COUNT }));

/** In `state`, release 0.3 reads this byte as a flag. */
const LEVEL: Codec<number> = { write: (to, level) => to.byte(level), read: (from) => from.byte() };

/** The fields of `lead` in both protocols. */
const LEAD = {
  identity: IDENTITY,
  slot: UINT32,
  copy: COUNT,
  sharedUpTo: COUNT,
  forcedEpoch: EPOCH,
};

/** The fields of `requestVote` in both protocols. */
const REQUEST_VOTE = {
  identity: IDENTITY,
  slot: UINT32,
  copy: COUNT,
  number: COUNT,
  candidate: UINT32,
  incarnation: NAME,
  empty: FLAG,
};

const POSITIONS = { positions: optional(KNOWN_POSITIONS) };
const OLD_MEMBERS = { identity: OLD_IDENTITY, membership: constant(undefined) };
const NO_POSITIONS = { positions: constant(undefined) };

/** The fields of `state` in both protocols. */
const STATE = {
  copy: COUNT,
  identity: optional(IDENTITY),
  promised: EPOCH,
  voteState: VOTE_STATE,
  building: BUILDING,
  leader: NAME,
};

/** The fields of each kind, in order. A kind's position is its byte on the wire, so only append. */
const MESSAGES: { readonly [K in Kind]: Codec<MessageOf<K>> } = {
  hello: plain("hello", { cluster: NAME, instance: NAME, node: NAME, address: NAME }),
  refuse: plain("refuse", { reason: NAME }),
  preVote: plain("preVote", { ...PRE_VOTE, defers: optional(FLAG), ...POSITIONS }),
  lead: inEpoch("lead", {
    ...LEAD,
    history: optional(HISTORY),
    ...POSITIONS,
    leaderSlot: optional(UINT32),
    membership: MEMBERSHIP,
  }),
  state: inEpoch("state", { ...STATE, featureLevel: LEVEL, clock: CLOCK, witness: optional(NAME) }),
  requestVote: inEpoch("requestVote", { ...REQUEST_VOTE, ...POSITIONS, membership: MEMBERSHIP }),
  vote: inEpoch("vote", {
    number: COUNT,
    voteState: VOTE_STATE,
    clock: CLOCK,
  }),
  fenced: inEpoch("fenced", { promised: EPOCH }),
  fetch: inEpoch("fetch", { above: COUNT }),
  fetched: fetchedMessage(ENTRIES),
  recordIncarnation: inEpoch("recordIncarnation", {
    sequence: COUNT,
    slot: UINT32,
    incarnation: NAME,
  }),
  incarnationRecorded: inEpoch("incarnationRecorded", {
    slot: UINT32,
    incarnation: NAME,
    empty: FLAG,
  }),
  entries: entriesMessage(ENTRIES),
  page: inEpoch("page", { page: PAGE, incarnationRecords: INCARNATION_RECORDS }),
  compare: inEpoch("compare", { from: COUNT, keys: TEXTS }),
  compared: inEpoch("compared", { ...comparedWith(ENTRIES), horizon: NEW_COUNT }),
  heartbeat: HEARTBEAT_MESSAGE,
  acknowledge: ACKNOWLEDGE_MESSAGE,
  ping: plain("ping", { disk: DISK }),
  pong: plain("pong", { receivedBytes: COUNT, disk: DISK }),
  leave: plain("leave", { group: UINT32 }),
  requestBarrier: inEpoch("requestBarrier", { number: COUNT, receivedBytes: COUNT }),
  barrier: inEpoch("barrier", { number: COUNT, sequence: COUNT, clockMs: COUNT }),
  calls: plain("calls", { offset: COUNT, confirmed: COUNT, last: FLAG, bytes: BYTES }),
  upgraded: inEpoch("upgraded", {}),
  memory: inEpoch("memory", { limitBytes: COUNT, dataBytes: COUNT, replicaBytes: COUNT }),
  pause: inEpoch("pause", { neededBytes: COUNT }),
  positions: inEpoch("positions", { positions: KNOWN_POSITIONS }),
  campaign: inEpoch("campaign", { successor: UINT32 }),
  announce: plain("announce", { group: UINT32, groupId: NAME, slot: UINT32, incarnation: NAME }),
  level: inEpoch("level", { featureLevel: LEVEL }),
  usage: inEpoch("usage", USAGE),
  reportUsage: inEpoch("reportUsage", { ...USAGE, wantsAll: FLAG, neededBytes: COUNT }),
};

const KINDS = Object.keys(MESSAGES) as readonly Kind[];
const KIND_BYTES = new Map(KINDS.map((kind, byte) => [kind, byte]));
const CODECS: readonly Codec<PeerMessage>[] = Object.values(MESSAGES);
/** Protocol 3 ends with `leave`. */
const OLD_CODECS: readonly Codec<PeerMessage>[] = Object.values({
  ...MESSAGES,
  fetched: fetchedMessage(OLD_ENTRIES),
  entries: entriesMessage(OLD_ENTRIES),
  preVote: plain("preVote", { ...PRE_VOTE, defers: constant(undefined), ...NO_POSITIONS }),
  lead: inEpoch("lead", {
    ...LEAD,
    history: constant(undefined),
    ...NO_POSITIONS,
    ...OLD_MEMBERS,
    leaderSlot: constant(undefined),
  }),
  requestVote: inEpoch("requestVote", { ...REQUEST_VOTE, ...NO_POSITIONS, ...OLD_MEMBERS }),
  ping: plain("ping", { disk: constant(undefined) }),
  pong: plain("pong", { receivedBytes: COUNT, disk: constant(undefined) }),
  state: inEpoch("state", {
    ...STATE,
    identity: optional(OLD_IDENTITY),
    voteState: OLD_VOTE_STATE,
    featureLevel: constant(0),
    witness: constant(undefined),
    clock: constant(undefined),
  }),
  vote: inEpoch("vote", {
    number: COUNT,
    voteState: OLD_VOTE_STATE,
    clock: constant(undefined),
  }),
  page: inEpoch("page", { page: OLD_PAGE, incarnationRecords: INCARNATION_RECORDS }),
  compared: inEpoch("compared", { ...comparedWith(OLD_ENTRIES), horizon: constant(undefined) }),
  heartbeat: inEpoch("heartbeat", {
    sequence: COUNT,
    commitWatermark: COUNT,
    stableWatermark: COUNT,
    round: COUNT,
    raisesHorizon: constant(undefined),
  }),
  acknowledge: inEpoch("acknowledge", { receivedBytes: COUNT, ack: OLD_ACK }),
}).slice(0, KINDS.indexOf("leave") + 1);

/**
 * Encodes messages. It caches the last frame, because a leader sends the same message on many
 * links.
 */
export class FrameEncoder {
  readonly #writer = new ByteWriter();
  #lastMessage: PeerMessage | undefined;
  #lastFrame = new Uint8Array();

  /** A frame above `copiedBytesMax` is valid only until another one is encoded. */
  encode(
    message: PeerMessage,
    protocol: Protocol = PROTOCOL,
    copiedBytesMax?: number,
  ): Uint8Array<ArrayBuffer> {
    if (message !== this.#lastMessage || protocol !== this.#lastFrame[0]) {
      const kind = KIND_BYTES.get(message.type) as number;
      const codec = (protocol === PROTOCOL ? CODECS : OLD_CODECS)[kind];
      invariant(codec !== undefined, "a message is sent only in a protocol that has it");
      this.#writer.byte(protocol);
      this.#writer.byte(kind);
      codec.write(this.#writer, message);
      this.#lastFrame = this.#writer.take(copiedBytesMax);
      this.#lastMessage = message;
    }
    return this.#lastFrame;
  }
}

/** Throws FrameError if the bytes are not a valid frame of a protocol that this node speaks. */
export function decodeFrame(bytes: Uint8Array): PeerMessage {
  const reader = new ByteReader(bytes);
  const protocol = reader.byte();
  if (protocol !== PROTOCOL && protocol !== OLD_PROTOCOL) {
    const spoken = `${OLD_PROTOCOL} and ${PROTOCOL}`;
    throw new FrameError(`protocol version ${protocol}, this node speaks ${spoken}`);
  }
  const codec = (protocol === PROTOCOL ? CODECS : OLD_CODECS)[reader.byte()];
  if (codec === undefined) {
    throw new FrameError("unknown message kind");
  }
  const message = codec.read(reader);
  reader.end();
  return message;
}
