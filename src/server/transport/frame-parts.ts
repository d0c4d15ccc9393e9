/** Codecs shared by several kinds of frames. The frame layout is described in frames.ts. */

import {
  COUNT,
  type Codec,
  checked,
  EPOCH,
  FLAG,
  FrameError,
  fields,
  listCodec,
  NAME,
  NUMBER,
  optional,
  PACKED_KEY,
  UINT32,
} from "#base/encoding/codec.ts";
import { tryParse } from "#base/encoding/json-text.ts";
import type { DiskStatus } from "#core/contracts/protocol/disk.ts";
import type {
  EndedEpoch,
  GroupIdentity,
  IncarnationRecord,
  KnownPositions,
  MemberPosition,
  RolledBackState,
} from "#core/contracts/protocol/group-record.ts";
import type {
  Acknowledgement,
  Building,
  CatchUpPage,
  Provenance,
  VoteState,
} from "#core/contracts/protocol/replica-state.ts";
import { STORED_KEY_UNITS_MAX } from "#core/contracts/requests/keys.ts";
import { isValidBody } from "#core/entries/formats/body.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { bodyLengthMaxOf, PackedEntry, writeBodyOf } from "#core/entries/formats/packed-entry.ts";
import { isMembership, type Membership } from "#core/entries/group/membership.ts";
import {
  isStoredQuorum,
  QUORUM_KEY,
  type QuorumState,
  type QuorumTerms,
} from "#core/entries/group/quorum-entry.ts";
import type { KeyUse } from "#core/entries/indexes/key-usage.ts";

const KEY_TOO_LONG = "a key is too long";

/** The minimum encoded size of each type. */
const SMALLEST_ENTRY_BYTES = 21;
const SMALLEST_TEXT_BYTES = 4;
const SMALLEST_INCARNATION_RECORD_BYTES = 24;
const SMALLEST_POSITION_BYTES = 32;
const ENDED_EPOCH_BYTES = 24;
const COUNT_BYTES = 8;

const ENTRY: Codec<Entry> = {
  write(to, entry) {
    to.epoch(entry.epoch);
    to.count(entry.sequence);
    to.key(entry.key);
    const start = to.open(bodyLengthMaxOf(entry));
    to.close(writeBodyOf(entry, to.bytes, start));
  },
  read(from) {
    const epoch = from.epoch();
    const sequence = from.count();
    const keyLength = from.uint32();
    const keyStart = from.skipKey(keyLength);
    const bodyLength = from.uint32();
    const bodyStart = from.skip(bodyLength);
    const bodyEnd = bodyStart + bodyLength;
    const packed = { bytes: from.bytes, keyStart, keyLength, bodyStart, bodyEnd };
    if (!isValidBody(packed)) {
      throw new FrameError("an entry's body is invalid");
    }
    const entry = new PackedEntry(packed, epoch, sequence);
    if (keyLength > STORED_KEY_UNITS_MAX && entry.key.length > STORED_KEY_UNITS_MAX) {
      throw new FrameError(KEY_TOO_LONG);
    }
    // Only the quorum entry has a key of this length. Validate it here, because every node parses
    // it whenever it reports its state.
    if (keyLength === QUORUM_KEY.length && !isStoredQuorum(tryParse(entry.value ?? ""))) {
      throw new FrameError("the quorum entry is invalid");
    }
    return entry;
  },
};

/** A group's membership, encoded as the same JSON as in the stored quorum entry. */
export const MEMBERSHIP = optional<Membership>({
  write: (to, membership) => to.text(JSON.stringify(membership)),
  read(from) {
    const membership = tryParse(from.text());
    if (!isMembership(membership)) {
      throw new FrameError("a membership is invalid");
    }
    return membership;
  },
});

export const ENTRIES = listCodec(ENTRY, SMALLEST_ENTRY_BYTES);

/**
 * A stored key. It may be empty, because the entry that holds the group's quorum has the empty key.
 */
const KEY = checked(PACKED_KEY, (key) => key.length <= STORED_KEY_UNITS_MAX, KEY_TOO_LONG);

/** A list of keys or other short strings. */
export const TEXTS = listCodec(KEY, SMALLEST_TEXT_BYTES);

export const USAGE = {
  databases: listCodec(UINT32, 4),
  uses: listCodec(fields<KeyUse>({ key: KEY, code: UINT32 }), SMALLEST_TEXT_BYTES + 4),
};

export const IDENTITY = checked(
  fields<GroupIdentity>({
    groupId: NAME,
    members: TEXTS,
    firstQuorum: UINT32,
    defaultQuorum: optional(FLAG),
  }),
  ({ firstQuorum, members }) => firstQuorum < Math.max(1, members.length),
  "the quorum is larger than its group",
);

export const INCARNATION_RECORDS = listCodec(
  fields<IncarnationRecord>({ slot: UINT32, incarnation: NAME, epoch: EPOCH, sequence: COUNT }),
  SMALLEST_INCARNATION_RECORD_BYTES,
);

export const COUNT_OR_ZERO: Codec<number | undefined> = {
  write: (to, count = 0) => to.count(count),
  read: COUNT.read,
};

const POSITIONS = listCodec(
  fields<MemberPosition>({
    slot: UINT32,
    incarnation: NAME,
    promised: EPOCH,
    syncedEpoch: EPOCH,
    sequence: COUNT,
  }),
  SMALLEST_POSITION_BYTES,
);

export const KNOWN_POSITIONS = fields<KnownPositions>({ groupId: NAME, members: POSITIONS });

export const HISTORY = listCodec(
  fields<EndedEpoch>({ epoch: EPOCH, complete: COUNT, last: COUNT }),
  ENDED_EPOCH_BYTES,
);

const PROVENANCE = fields<Provenance>({
  slot: UINT32,
  positions: POSITIONS,
  history: HISTORY,
  rolledBack: optional(
    fields<RolledBackState>({ syncedEpoch: EPOCH, watermark: COUNT, commitWatermark: COUNT }),
  ),
});

export const VOTE_STATE = fields<VoteState>({
  empty: FLAG,
  incarnation: NAME,
  before: EPOCH,
  led: EPOCH,
  syncedEpoch: EPOCH,
  watermark: COUNT,
  commitWatermark: COUNT,
  sequence: COUNT,
  forcedEpoch: EPOCH,
  quorum: fields<Omit<QuorumState, keyof QuorumTerms>>({
    writes: UINT32,
    elections: UINT32,
    target: UINT32,
    membership: MEMBERSHIP,
  }),
  incarnationRecords: INCARNATION_RECORDS,
  horizon: COUNT_OR_ZERO,
  provenance: optional(PROVENANCE),
});

const DURATION = checked(NUMBER, (ms) => ms >= 0, "a duration is invalid");

export const DISK = optional(fields<DiskStatus>({ commitMs: DURATION, slow: FLAG }));

export const BUILDING = optional(
  fields<Building>({ epoch: EPOCH, watermark: COUNT, pagedTo: COUNT }),
);

export const PAGE = fields<CatchUpPage>({
  from: COUNT,
  upTo: COUNT,
  needs: COUNT,
  reset: FLAG,
  last: FLAG,
  entries: ENTRIES,
  horizon: COUNT_OR_ZERO,
  commitWatermark: COUNT_OR_ZERO,
});

const ABOVE = listCodec(COUNT, COUNT_BYTES);

/** Written by hand for speed, because every write is acknowledged. */
export const ACK: Codec<Acknowledgement> = {
  write(to, { synced, watermark, pagedTo, round, above, storedCommit = 0 }) {
    to.flag(synced);
    to.count(watermark);
    to.count(pagedTo);
    to.count(round);
    ABOVE.write(to, above);
    to.count(storedCommit);
  },
  read: (from) => ({
    synced: from.flag(),
    watermark: from.count(),
    pagedTo: from.count(),
    round: from.count(),
    above: ABOVE.read(from),
    storedCommit: from.count(),
  }),
};
