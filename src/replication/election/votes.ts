/**
 * What a member promises, sees and notes: pure functions on its record. The shell (acceptor.ts)
 * stores what they return before it answers.
 *
 * A promise binds for as long as the memory lives, also that of a blank node: a leader of a lower
 * epoch is refused, whatever it asks. So the shell looks at the epoch before anything else.
 *
 * The newest note of each slot is kept, wherever it comes from: a leader's request, a sync, or the
 * promises of a takeover. Older notes are not needed, for two reasons. Any note of another memory
 * puts a promise in doubt. And only completed admissions matter: whoever led when the newer one
 * began had R promises, and one of these came from a member that had noted each earlier one.
 */
import type { GroupRecord, IncarnationRecord } from "../../api/group-record.ts";
import { compareVersions } from "../../entries/version.ts";

/** What a candidate asks a member to promise. */
export interface VoteRequest {
  readonly epoch: number;
  /** Set if the candidate has lost its memory: its slot, and the id of its new memory. */
  readonly blank?: { readonly slot: number; readonly incarnation: string } | undefined;
}

/**
 * The record with this promise in it; undefined where the member has promised a higher epoch, so
 * that the candidate is fenced. The same epoch may be promised again.
 */
export function grantVote(record: GroupRecord, requestVote: VoteRequest): GroupRecord | undefined {
  if (requestVote.epoch < record.promised) {
    return undefined;
  }
  const promised = see(record, requestVote.epoch);
  return requestVote.blank === undefined
    ? promised
    : withIncarnationRecords(promised, [
        { ...requestVote.blank, epoch: requestVote.epoch, sequence: 0 },
      ]);
}

/**
 * The record of a member that has heard of this epoch: from now on it takes nothing from a lower
 * one. `before` must go on telling which epoch came before, whoever told of the new one. Else a
 * candidate that is known before it asks (because it fenced somebody) would take the last leader's
 * epoch for its own, and lead again in spite of it.
 */
export function see(record: GroupRecord, epoch: number): GroupRecord {
  return epoch > record.promised ? { ...record, promised: epoch, before: record.promised } : record;
}

/**
 * The record with those of these notes that are newer than its own. A blank member notes nothing: a
 * note says "whoever counts my promise must know this", and its promises don't count.
 */
export function withIncarnationRecords(
  record: GroupRecord,
  incarnationRecords: readonly IncarnationRecord[],
): GroupRecord {
  if (record.synced === 0) {
    return record;
  }
  const merged = newestIncarnationRecords([...record.incarnationRecords, ...incarnationRecords]);
  const same =
    merged.length === record.incarnationRecords.length &&
    merged.every((incarnationRecord) => record.incarnationRecords.includes(incarnationRecord));
  return same ? record : { ...record, incarnationRecords: merged };
}

/** The newest note of each slot, by slot. */
export function newestIncarnationRecords(
  incarnationRecords: Iterable<IncarnationRecord>,
): IncarnationRecord[] {
  const newest = new Map<number, IncarnationRecord>();
  for (const incarnationRecord of incarnationRecords) {
    const known = newest.get(incarnationRecord.slot);
    if (known === undefined || compareVersions(known, incarnationRecord) < 0) {
      newest.set(incarnationRecord.slot, incarnationRecord);
    }
  }
  return [...newest.values()].sort((one, other) => one.slot - other.slot);
}
