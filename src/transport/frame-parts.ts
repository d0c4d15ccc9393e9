/** Codecs shared by several kinds of frames. The frame layout is described in frames.ts. */

import type { GroupIdentity, IncarnationRecord } from "../api/group-record.ts";
import type { Entry } from "../entries/entry.ts";
import { NO_VALUE, PackedEntry } from "../entries/packed-entry.ts";
import { QUORUM_KEY } from "../entries/quorum-entry.ts";
import type { VoteState } from "../replication/election/vote-count.ts";
import type { Building } from "../replication/follower/holding.ts";
import type { Acknowledgement, CatchUpPage } from "../replication/leader/progress.ts";
import {
  type ByteReader,
  COUNT,
  type Codec,
  EPOCH,
  FLAG,
  FrameError,
  fields,
  list,
  NAME,
  optional,
  UINT32,
} from "./codec.ts";

const LONGEST_KEY_UNITS = 1_024;
const KEY_TOO_LONG = "a key is too long";

/** The minimum encoded size of each type. */
const SMALLEST_ENTRY_BYTES = 21;
const SMALLEST_TEXT_BYTES = 4;
const SMALLEST_INCARNATION_RECORD_BYTES = 24;
const COUNT_BYTES = 8;

const ENTRY: Codec<Entry> = {
  write(to, { epoch, sequence, key, value }) {
    to.epoch(epoch);
    to.count(sequence);
    to.text(key);
    to.flag(value !== undefined);
    if (value !== undefined) {
      to.text(value);
    }
  },
  read(from) {
    const epoch = from.epoch();
    const sequence = from.count();
    const entry = readPacked(from, epoch, sequence);
    const { keyLength } = entry;
    if (keyLength > LONGEST_KEY_UNITS && entry.key.length > LONGEST_KEY_UNITS) {
      throw new FrameError(KEY_TOO_LONG);
    }
    if (keyLength === QUORUM_KEY.length && !isQuorum(entry.value)) {
      throw new FrameError("the quorum entry is invalid");
    }
    return entry;
  },
};

function readPacked(from: ByteReader, epoch: number, sequence: number): PackedEntry {
  const keyLength = from.uint32();
  const keyStart = from.skipText(keyLength);
  const hasValue = from.flag();
  const valueLength = hasValue ? from.uint32() : NO_VALUE;
  const valueStart = hasValue ? from.skipText(valueLength) : 0;
  const texts = { bytes: from.bytes, keyStart, keyLength, valueStart, valueLength };
  return new PackedEntry(texts, epoch, sequence);
}

/**
 * The quorum entry is validated here, because every node parses it whenever it reports its state.
 */
function isQuorum(value: string | undefined): boolean {
  const match = /^\{"writes":(\d{1,2}),"takeovers":(\d{1,2}),"target":(\d{1,2})\}$/.exec(
    value ?? "",
  );
  return match !== null && Number(match[2]) <= Number(match[1]);
}

export const ENTRIES = list(ENTRY, SMALLEST_ENTRY_BYTES);

/** The empty key is the quorum entry's; see entries/quorum-entry.ts. */
const KEY: Codec<string> = {
  write: (to, key) => to.text(key),
  read(from) {
    const key = from.text();
    if (key.length > LONGEST_KEY_UNITS) {
      throw new FrameError(KEY_TOO_LONG);
    }
    return key;
  },
};

/** A list of keys or other short strings. */
export const TEXTS = list(KEY, SMALLEST_TEXT_BYTES);

const ANY_IDENTITY = fields<GroupIdentity>({ groupId: NAME, members: TEXTS, firstQuorum: UINT32 });

export const IDENTITY: Codec<GroupIdentity> = {
  write: ANY_IDENTITY.write,
  read(from) {
    const identity = ANY_IDENTITY.read(from);
    if (identity.firstQuorum >= Math.max(1, identity.members.length)) {
      throw new FrameError("the quorum is larger than its group");
    }
    return identity;
  },
};

export const INCARNATION_RECORDS = list(
  fields<IncarnationRecord>({ slot: UINT32, incarnation: NAME, epoch: EPOCH, sequence: COUNT }),
  SMALLEST_INCARNATION_RECORD_BYTES,
);

export const VOTE_STATE = fields<VoteState>({
  blank: FLAG,
  incarnation: NAME,
  before: EPOCH,
  led: EPOCH,
  synced: EPOCH,
  watermark: COUNT,
  commitWatermark: COUNT,
  sequence: COUNT,
  forcedEpoch: EPOCH,
  quorum: fields({ writes: UINT32, elections: UINT32, target: UINT32 }),
  incarnationRecords: INCARNATION_RECORDS,
});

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
});

const ABOVE = list(COUNT, COUNT_BYTES);

/** Written by hand for speed, because every write is acknowledged. */
export const ACK: Codec<Acknowledgement> = {
  write(to, { synced, watermark, pagedTo, round, above }) {
    to.flag(synced);
    to.count(watermark);
    to.count(pagedTo);
    to.count(round);
    ABOVE.write(to, above);
  },
  read: (from) => ({
    synced: from.flag(),
    watermark: from.count(),
    pagedTo: from.count(),
    round: from.count(),
    above: ABOVE.read(from),
  }),
};
