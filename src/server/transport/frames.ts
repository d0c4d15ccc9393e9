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
} from "#base/encoding/codec.ts";
import type { ClockReading } from "#core/contracts/protocol/group-record.ts";
import { HELLO_MESSAGE } from "#core/contracts/protocol/hello-codec.ts";
import type {
  AcknowledgeMessage,
  EntriesMessage,
  HeartbeatMessage,
  PeerMessage,
} from "#core/contracts/protocol/messages.ts";
import {
  ACK,
  BUILDING,
  COUNT_OR_ZERO,
  DISK,
  ENTRIES,
  HISTORY,
  IDENTITY,
  INCARNATION_RECORDS,
  KNOWN_POSITIONS,
  MEMBERSHIP,
  PAGE,
  TEXTS,
  USAGE,
  VOTE_STATE,
} from "./frame-parts.ts";

const PROTOCOL = 4;
/**
 * The protocol version in `hello`, `refuse` and bundle frames. It is the version of releases 0.1
 * and 0.2, so every release can read these frames. Even a node of 0.1 or 0.2 can therefore be
 * recognized and told why it is rejected.
 */
export const HANDSHAKE_PROTOCOL = 3;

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
 * The messages that are sent for every write have handwritten codecs, because iterating over fields
 * takes twice as long.
 */
const ENTRIES_MESSAGE: Codec<EntriesMessage> = {
  write(to, { group, epoch, commitWatermark, entries }) {
    to.uint32(group);
    to.epoch(epoch);
    to.count(commitWatermark);
    ENTRIES.write(to, entries);
  },
  read: (from) => ({
    type: "entries",
    group: from.uint32(),
    epoch: from.epoch(),
    commitWatermark: from.count(),
    entries: ENTRIES.read(from),
  }),
};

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

const CLOCK = optional(fields<ClockReading>({ epoch: EPOCH, clockMs: COUNT, timeOfDayMs: COUNT }));

const LEVEL: Codec<number> = { write: (to, level) => to.byte(level), read: (from) => from.byte() };

const POSITIONS = { positions: optional(KNOWN_POSITIONS) };

/**
 * The fields of each kind, in order. A kind's position is its byte on the wire, so only append.
 * `retired` keeps the position of a kind that is no longer sent.
 */
const MESSAGES: { readonly [K in Kind]: Codec<MessageOf<K>> } & { readonly retired: undefined } = {
  hello: HELLO_MESSAGE,
  refuse: plain("refuse", { reason: NAME }),
  preVote: plain("preVote", {
    group: UINT32,
    copy: COUNT,
    generation: COUNT,
    defers: optional(FLAG),
    ...POSITIONS,
  }),
  lead: inEpoch("lead", {
    identity: IDENTITY,
    slot: UINT32,
    copy: COUNT,
    sharedUpTo: COUNT,
    forcedEpoch: EPOCH,
    history: optional(HISTORY),
    ...POSITIONS,
    leaderSlot: optional(UINT32),
    membership: MEMBERSHIP,
  }),
  state: inEpoch("state", {
    copy: COUNT,
    identity: optional(IDENTITY),
    promised: EPOCH,
    voteState: VOTE_STATE,
    building: BUILDING,
    leader: NAME,
    featureLevel: LEVEL,
    clock: CLOCK,
    witness: optional(NAME),
  }),
  requestVote: inEpoch("requestVote", {
    identity: IDENTITY,
    slot: UINT32,
    copy: COUNT,
    number: COUNT,
    candidate: UINT32,
    incarnation: NAME,
    empty: FLAG,
    ...POSITIONS,
    membership: MEMBERSHIP,
  }),
  vote: inEpoch("vote", {
    number: COUNT,
    voteState: VOTE_STATE,
    clock: CLOCK,
  }),
  fenced: inEpoch("fenced", { promised: EPOCH }),
  fetch: inEpoch("fetch", { above: COUNT }),
  fetched: inEpoch("fetched", {
    incarnation: NAME,
    above: COUNT,
    upTo: COUNT,
    last: FLAG,
    entries: ENTRIES,
  }),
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
  entries: ENTRIES_MESSAGE,
  page: inEpoch("page", { page: PAGE, incarnationRecords: INCARNATION_RECORDS }),
  compare: inEpoch("compare", { from: COUNT, keys: TEXTS }),
  compared: inEpoch("compared", {
    from: COUNT,
    upTo: COUNT,
    entries: ENTRIES,
    absent: TEXTS,
    horizon: COUNT_OR_ZERO,
  }),
  heartbeat: HEARTBEAT_MESSAGE,
  acknowledge: ACKNOWLEDGE_MESSAGE,
  ping: plain("ping", { disk: DISK }),
  pong: plain("pong", { receivedBytes: COUNT, disk: DISK }),
  leave: plain("leave", { group: UINT32 }),
  requestBarrier: inEpoch("requestBarrier", { number: COUNT, receivedBytes: COUNT }),
  barrier: inEpoch("barrier", { number: COUNT, sequence: COUNT, clockMs: COUNT }),
  calls: plain("calls", { offset: COUNT, confirmed: COUNT, last: FLAG, bytes: BYTES }),
  retired: undefined,
  memory: inEpoch("memory", { limitBytes: COUNT, dataBytes: COUNT, replicaBytes: COUNT }),
  pause: inEpoch("pause", { neededBytes: COUNT }),
  positions: inEpoch("positions", { positions: KNOWN_POSITIONS }),
  campaign: inEpoch("campaign", { successor: UINT32 }),
  announce: plain("announce", { group: UINT32, groupId: NAME, slot: UINT32, incarnation: NAME }),
  level: inEpoch("level", { featureLevel: LEVEL }),
  usage: inEpoch("usage", USAGE),
  reportUsage: inEpoch("reportUsage", { ...USAGE, wantsAll: FLAG, neededBytes: COUNT }),
  storing: inEpoch("storing", { done: COUNT, total: COUNT }),
  offerSnapshot: inEpoch("offerSnapshot", { from: COUNT, needs: COUNT, bytes: COUNT }),
  requestImage: inEpoch("requestImage", { received: COUNT, receivedBytes: COUNT }),
  image: inEpoch("image", {
    upTo: COUNT,
    index: COUNT,
    count: COUNT,
    checksum: UINT32,
    bytes: BYTES,
  }),
  resign: inEpoch("resign", {}),
};

const KIND_BYTES = new Map(Object.keys(MESSAGES).map((kind, byte) => [kind, byte]));
const CODECS: readonly (Codec<PeerMessage> | undefined)[] = Object.values(MESSAGES);

/** `hello` and `refuse` are the first two kinds. */
function protocolOf(kindByte: number): number {
  return kindByte < 2 ? HANDSHAKE_PROTOCOL : PROTOCOL;
}

/**
 * Encodes messages. It caches the last frame, because a leader sends the same message on many
 * links.
 */
export class FrameEncoder {
  readonly #writer = new ByteWriter();
  #lastMessage: PeerMessage | undefined;
  #lastFrame = new Uint8Array();

  /**
   * Returns the message's frame. A frame larger than `copiedBytesMax` is not copied out of the
   * encoder's buffer, so it is valid only until the next message is encoded.
   */
  encode(message: PeerMessage, copiedBytesMax?: number): Uint8Array<ArrayBuffer> {
    // Never use the cache for `hello`: a node reuses that object and changes its fields.
    if (message !== this.#lastMessage || message.type === "hello") {
      const kind = KIND_BYTES.get(message.type) as number;
      this.#writer.byte(protocolOf(kind));
      this.#writer.byte(kind);
      (CODECS[kind] as Codec<PeerMessage>).write(this.#writer, message);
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
  const kind = protocol === PROTOCOL || protocol === HANDSHAKE_PROTOCOL ? reader.byte() : undefined;
  if (kind === undefined || protocol !== protocolOf(kind)) {
    throw new FrameError(`protocol version ${protocol}, this node speaks ${PROTOCOL}`);
  }
  const codec = CODECS[kind];
  if (codec === undefined) {
    throw new FrameError("unknown message kind");
  }
  const message = codec.read(reader);
  reader.end();
  return message;
}
