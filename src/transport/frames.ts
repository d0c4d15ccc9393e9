/**
 * Encodes messages as frames. A frame consists of the protocol version, the message kind, and the
 * fields in order. Numbers are little-endian, and strings are length-prefixed UTF-8.
 *
 * Anyone who can reach the port can send a frame, so decoding arbitrary bytes either returns a
 * valid message or throws FrameError. The version comes first, so that a node with another version
 * is recognized regardless of what follows.
 */
import type {
  AcknowledgeMessage,
  EntriesMessage,
  HeartbeatMessage,
  PeerMessage,
} from "../replication/messages.ts";
import {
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
} from "./codec.ts";
import {
  ACK,
  BUILDING,
  ENTRIES,
  IDENTITY,
  INCARNATION_RECORDS,
  PAGE,
  TEXTS,
  VOTE_STATE,
} from "./frame-parts.ts";

/** Nodes with different protocol versions cannot communicate. */
export const PROTOCOL_VERSION = 3;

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

/** A message for a group in an epoch. */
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
  write(to, { group, epoch, sequence, commitWatermark, stableWatermark, round }) {
    to.uint32(group);
    to.epoch(epoch);
    to.count(sequence);
    to.count(commitWatermark);
    to.count(stableWatermark);
    to.count(round);
  },
  read: (from) => ({
    type: "heartbeat",
    group: from.uint32(),
    epoch: from.epoch(),
    sequence: from.count(),
    commitWatermark: from.count(),
    stableWatermark: from.count(),
    round: from.count(),
  }),
};

/** The fields of each kind, in order. A kind's position is its byte on the wire, so only append. */
const MESSAGES: { readonly [K in Kind]: Codec<MessageOf<K>> } = {
  hello: plain("hello", { cluster: NAME, instance: NAME, node: NAME, address: NAME }),
  refuse: plain("refuse", { reason: NAME }),
  preVote: plain("preVote", { group: UINT32, copy: COUNT, generation: COUNT }),
  lead: inEpoch("lead", {
    identity: IDENTITY,
    slot: UINT32,
    copy: COUNT,
    vouched: COUNT,
    forcedEpoch: EPOCH,
  }),
  state: inEpoch("state", {
    copy: COUNT,
    identity: optional(IDENTITY),
    promised: EPOCH,
    voteState: VOTE_STATE,
    building: BUILDING,
    leader: NAME,
  }),
  requestVote: inEpoch("requestVote", {
    identity: IDENTITY,
    slot: UINT32,
    copy: COUNT,
    number: COUNT,
    candidate: UINT32,
    incarnation: NAME,
    blank: FLAG,
  }),
  vote: inEpoch("vote", { number: COUNT, voteState: VOTE_STATE }),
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
    blank: FLAG,
  }),
  entries: ENTRIES_MESSAGE,
  page: inEpoch("page", { page: PAGE, incarnationRecords: INCARNATION_RECORDS }),
  compare: inEpoch("compare", { from: COUNT, keys: TEXTS }),
  compared: inEpoch("compared", { from: COUNT, upTo: COUNT, entries: ENTRIES, absent: TEXTS }),
  heartbeat: HEARTBEAT_MESSAGE,
  acknowledge: ACKNOWLEDGE_MESSAGE,
  ping: plain("ping", {}),
  pong: plain("pong", { receivedBytes: COUNT }),
  leave: plain("leave", { group: UINT32 }),
};

const KINDS = Object.keys(MESSAGES) as readonly Kind[];
const CODECS = Object.values(MESSAGES);
const ENTRIES_KIND = KINDS.indexOf("entries");
const ACKNOWLEDGE_KIND = KINDS.indexOf("acknowledge");

/**
 * Encodes messages. It caches the last frame, because a leader sends the same message on many
 * links.
 */
export class FrameEncoder {
  readonly #writer = new ByteWriter();
  #lastMessage: PeerMessage | undefined;
  #lastFrame = new Uint8Array();

  encode(message: PeerMessage): Uint8Array<ArrayBuffer> {
    if (message !== this.#lastMessage) {
      this.#write(message);
      this.#lastFrame = this.#writer.take();
      this.#lastMessage = message;
    }
    return this.#lastFrame;
  }

  #write(message: PeerMessage): void {
    const to = this.#writer;
    to.byte(PROTOCOL_VERSION);
    if (message.type === "acknowledge") {
      to.byte(ACKNOWLEDGE_KIND);
      ACKNOWLEDGE_MESSAGE.write(to, message);
    } else if (message.type === "entries") {
      to.byte(ENTRIES_KIND);
      ENTRIES_MESSAGE.write(to, message);
    } else {
      to.byte(KINDS.indexOf(message.type));
      (MESSAGES[message.type] as Codec<PeerMessage>).write(to, message);
    }
  }
}

/** Throws FrameError if the bytes are not a valid frame of this protocol version. */
export function decodeFrame(bytes: Uint8Array): PeerMessage {
  const reader = new ByteReader(bytes);
  const version = reader.byte();
  if (version !== PROTOCOL_VERSION) {
    throw new FrameError(`protocol version ${version}, this node speaks ${PROTOCOL_VERSION}`);
  }
  const codec = CODECS[reader.byte()];
  if (codec === undefined) {
    throw new FrameError("unknown message kind");
  }
  const message = codec.read(reader);
  reader.end();
  return message;
}
