/** Any message that one node may send to another, for property tests. */
import * as fc from "fast-check";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { QUORUM_KEY, quorumToValue } from "#core/entries/group/quorum-entry.ts";

const count = fc.oneof(fc.nat(1_000), fc.maxSafeNat());
const uint32 = fc.oneof(fc.nat(9), fc.nat(2 ** 32 - 1));
/** Well-formed text from every plane, plus what trips decoders: byte order mark, U+FFFD and NUL. */
const text = fc.oneof(
  fc.string({ unit: "binary", maxLength: 20 }),
  fc.constantFrom("", "\ufeff", "\ufffd", "\u0000", "😀", "ä".repeat(600)),
);
const name = fc.oneof(
  fc.string({ unit: "binary", maxLength: 20 }),
  fc.constantFrom("", "\ufeff", "\ufffd", "\u0000", "😀", "ä".repeat(120)),
);
/** Half of them have a fraction, as a candidate's epoch does. */
const epoch = fc.oneof(
  count,
  fc.tuple(fc.nat(2 ** 28), fc.nat(2 ** 24 - 1)).map(([whole, part]) => whole + part / 2 ** 24),
);
const scope = { group: uint32, epoch };

const version = { epoch, sequence: count };
/** Client entries, and occasionally the quorum entry, which is stored at the empty key. */
export const arbitraryEntry: fc.Arbitrary<Entry> = fc.oneof(
  {
    weight: 9,
    arbitrary: fc.record({
      ...version,
      key: text.filter((key) => key !== QUORUM_KEY),
      value: fc.option(text, { nil: undefined }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      ...version,
      key: fc.constant(QUORUM_KEY),
      value: fc
        .record({
          writes: fc.integer({ min: 10, max: 30 }),
          elections: fc.nat(10),
          target: fc.nat(30),
        })
        .map(quorumToValue),
    }),
  },
);
const entries = fc.array(arbitraryEntry, { maxLength: 8 });
const keys = fc.array(text, { maxLength: 8 });
const usage = {
  databases: fc.array(fc.nat(15), { maxLength: 16 }),
  uses: fc.array(fc.record({ key: text, code: fc.nat(65_535) }), { maxLength: 8 }),
};
const identity = fc
  .record({ groupId: name, members: fc.array(name, { maxLength: 31 }), seed: fc.nat() })
  .map(({ groupId, members, seed }) => {
    return { groupId, members, firstQuorum: seed % Math.max(1, members.length) };
  });
const note = { slot: uint32, incarnation: name, epoch, sequence: count };
const incarnationRecords = fc.array(fc.record(note), { maxLength: 4 });
const roles = fc.constantFrom("joining", "voter", "leaving", "removing", "read-only");
const slots = fc.array(fc.nat(9), { maxLength: 4 });
const membership = fc.option(
  fc.record({
    revision: fc.nat(9),
    nextSlot: fc.integer({ min: 5, max: 9 }),
    defaultQuorum: fc.boolean(),
    members: fc
      .array(fc.record({ address: name, name, role: roles }), { maxLength: 4 })
      .map((others) =>
        [{ address: "", name: "", role: "voter" as const }, ...others].map((each, slot) => ({
          ...each,
          slot,
        })),
      ),
    outgoing: fc.option(fc.record({ slots, writeQuorum: fc.nat(9) }), { nil: undefined }),
    formerAddresses: fc.array(name, { maxLength: 2 }),
    formerNames: fc.array(name, { maxLength: 2 }),
    incarnationRecords: fc.constant([]),
  }),
  { nil: undefined },
);
const quorum = fc.record({ writes: uint32, elections: uint32, target: uint32, membership });
const clock = fc.option(fc.record({ epoch, clockMs: count, timeOfDayMs: count }), {
  nil: undefined,
});

const position = {
  slot: uint32,
  incarnation: name,
  promised: epoch,
  syncedEpoch: epoch,
  sequence: count,
};
const members = fc.array(fc.record(position), { maxLength: 4 });
const knownPositions = fc.record({ groupId: name, members });
const positions = fc.option(knownPositions, { nil: undefined });
const history = fc.array(fc.record({ epoch, complete: count, last: count }), { maxLength: 4 });
const rolledBack = fc.option(
  fc.record({ syncedEpoch: epoch, watermark: count, commitWatermark: count }),
  { nil: undefined },
);
const provenance = fc.record({ slot: uint32, positions: members, history, rolledBack });
const voteState = fc.record({
  empty: fc.boolean(),
  incarnation: name,
  before: epoch,
  led: epoch,
  syncedEpoch: epoch,
  watermark: count,
  commitWatermark: count,
  sequence: count,
  quorum,
  incarnationRecords,
  forcedEpoch: epoch,
  horizon: count,
  provenance: fc.option(provenance, { nil: undefined }),
});
/** Usually 0, the replica number in a group without a controller. */
const copy = fc.oneof({ weight: 3, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: count });
const ofLeader = { sharedUpTo: count, forcedEpoch: epoch };

const disk = fc.option(fc.record({ commitMs: epoch, slow: fc.boolean() }), { nil: undefined });

const byType: { [Type in PeerMessage["type"]]: fc.Arbitrary<PeerMessage & { type: Type }> } = {
  hello: fc.record({
    type: fc.constant("hello"),
    cluster: name,
    instance: fc.stringMatching(/^[0-9a-f]{16}$/),
    purpose: fc.constantFrom("replication", "calls", "topics"),
    asksToJoin: fc.boolean(),
    build: fc.option(uint32.map(String), { nil: undefined }),
    hasDisk: fc.boolean(),
    leaderPriority: fc.nat(100),
    featureLevelMax: fc.nat(255),
    node: name,
    address: name,
  }),
  refuse: fc.record({ type: fc.constant("refuse"), reason: name }),
  ping: fc.record({ type: fc.constant("ping"), disk }),
  pong: fc.record({ type: fc.constant("pong"), receivedBytes: count, disk }),
  leave: fc.record({ type: fc.constant("leave"), group: uint32 }),
  calls: fc.record({
    type: fc.constant("calls"),
    offset: count,
    confirmed: count,
    last: fc.boolean(),
    bytes: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  }),
  preVote: fc.record({
    type: fc.constant("preVote"),
    positions,
    group: uint32,
    copy,
    generation: copy,
    defers: fc.option(fc.boolean(), { nil: undefined }),
  }),
  lead: fc.record({
    type: fc.constant("lead"),
    ...scope,
    identity,
    slot: uint32,
    copy,
    ...ofLeader,
    history: fc.option(history, { nil: undefined }),
    positions,
    leaderSlot: fc.option(uint32, { nil: undefined }),
    membership,
  }),
  resign: fc.record({ type: fc.constant("resign"), ...scope }),
  campaign: fc.record({ type: fc.constant("campaign"), ...scope, successor: uint32 }),
  announce: fc.record({
    type: fc.constant("announce"),
    group: uint32,
    groupId: name,
    slot: uint32,
    incarnation: name,
  }),
  state: fc.record({
    type: fc.constant("state"),
    ...scope,
    copy,
    identity: fc.option(identity, { nil: undefined }),
    promised: epoch,
    voteState,
    building: fc.option(fc.record({ epoch, watermark: count, pagedTo: count }), { nil: undefined }),
    leader: name,
    witness: fc.option(name, { nil: undefined }),
    featureLevel: fc.nat(255),
    clock,
  }),
  memory: fc.record({
    type: fc.constant("memory"),
    ...scope,
    limitBytes: count,
    dataBytes: count,
    replicaBytes: count,
  }),
  storing: fc.record({ type: fc.constant("storing"), ...scope, done: count, total: count }),
  offerSnapshot: fc.record({
    type: fc.constant("offerSnapshot"),
    ...scope,
    from: count,
    needs: count,
    bytes: count,
  }),
  requestImage: fc.record({
    type: fc.constant("requestImage"),
    ...scope,
    received: count,
    receivedBytes: count,
  }),
  image: fc.record({
    type: fc.constant("image"),
    ...scope,
    upTo: count,
    index: count,
    count,
    checksum: fc.nat(),
    bytes: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  }),
  usage: fc.record({ type: fc.constant("usage"), ...scope, ...usage }),
  reportUsage: fc.record({
    type: fc.constant("reportUsage"),
    ...scope,
    ...usage,
    wantsAll: fc.boolean(),
    neededBytes: count,
  }),
  pause: fc.record({ type: fc.constant("pause"), ...scope, neededBytes: count }),
  level: fc.record({ type: fc.constant("level"), ...scope, featureLevel: fc.nat(255) }),
  positions: fc.record({ type: fc.constant("positions"), ...scope, positions: knownPositions }),
  requestVote: fc.record({
    type: fc.constant("requestVote"),
    membership,
    positions,
    ...scope,
    identity,
    slot: uint32,
    copy,
    number: count,
    candidate: uint32,
    incarnation: name,
    empty: fc.boolean(),
  }),
  vote: fc.record({
    type: fc.constant("vote"),
    ...scope,
    number: count,
    voteState,
    clock,
  }),
  fenced: fc.record({ type: fc.constant("fenced"), ...scope, promised: epoch }),
  fetch: fc.record({ type: fc.constant("fetch"), ...scope, above: count }),
  fetched: fc.record({
    type: fc.constant("fetched"),
    ...scope,
    incarnation: name,
    above: count,
    upTo: count,
    last: fc.boolean(),
    entries,
  }),
  recordIncarnation: fc.record({ type: fc.constant("recordIncarnation"), group: uint32, ...note }),
  incarnationRecorded: fc.record({
    type: fc.constant("incarnationRecorded"),
    ...scope,
    slot: uint32,
    incarnation: name,
    empty: fc.boolean(),
  }),
  entries: fc.record({
    type: fc.constant("entries"),
    ...scope,
    commitWatermark: count,
    entries,
  }),
  page: fc.record({
    type: fc.constant("page"),
    ...scope,
    incarnationRecords,
    page: fc.record({
      entries,
      from: count,
      upTo: count,
      needs: count,
      horizon: count,
      commitWatermark: count,
      reset: fc.boolean(),
      last: fc.boolean(),
    }),
  }),
  compare: fc.record({ type: fc.constant("compare"), ...scope, from: count, keys }),
  compared: fc.record({
    type: fc.constant("compared"),
    ...scope,
    from: count,
    upTo: count,
    entries,
    absent: keys,
    horizon: count,
  }),
  heartbeat: fc.record({
    type: fc.constant("heartbeat"),
    ...scope,
    sequence: count,
    commitWatermark: count,
    stableWatermark: count,
    raisesHorizon: fc.boolean(),
    round: count,
  }),
  acknowledge: fc.record({
    type: fc.constant("acknowledge"),
    ...scope,
    receivedBytes: count,
    ack: fc.record({
      synced: fc.boolean(),
      watermark: count,
      pagedTo: count,
      round: count,
      storedCommit: count,
      above: fc.array(count, { maxLength: 20 }),
    }),
  }),
  requestBarrier: fc.record({
    type: fc.constant("requestBarrier"),
    ...scope,
    number: count,
    receivedBytes: count,
  }),
  barrier: fc.record({
    type: fc.constant("barrier"),
    ...scope,
    number: count,
    sequence: count,
    clockMs: count,
  }),
};

/** Any message of one kind. */
export function arbitraryMessageOf<Type extends PeerMessage["type"]>(
  type: Type,
): fc.Arbitrary<PeerMessage & { type: Type }> {
  return byType[type];
}

export const arbitraryMessage: fc.Arbitrary<PeerMessage> = fc.oneof(...Object.values(byType));
