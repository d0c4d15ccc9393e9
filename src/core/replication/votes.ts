/**
 * Pure functions that apply votes, observed epochs and incarnation records to a member's group
 * record. The shell (acceptor.ts) stores the result before it replies.
 *
 * A vote is binding for the whole incarnation, even on an empty node: every request from a leader
 * of a lower epoch is rejected. The shell therefore checks the epoch first.
 *
 * Only the newest incarnation record of each slot is kept, whether it comes from a leader's
 * request, a sync, or the votes of an election. Older records are unnecessary for two reasons.
 * First, any record of another incarnation puts a vote in doubt. Second, only completed admissions
 * matter: the leader that started the newer admission had R votes, and for each earlier admission
 * one of those voters had stored its record.
 */
import type { GroupRecord, IncarnationRecord } from "../contracts/protocol/group-record.ts";
import { compareVersions } from "../entries/formats/version.ts";

export interface VoteRequest {
  readonly epoch: number;
  /** Set if the candidate is empty: its slot and its new incarnation. */
  readonly empty?: { readonly slot: number; readonly incarnation: string } | undefined;
}

/**
 * Returns the record with this vote, or undefined if the member has voted in a higher epoch and the
 * candidate is fenced. Voting again in the same epoch is allowed.
 */
export function grantVote(record: GroupRecord, requestVote: VoteRequest): GroupRecord | undefined {
  const { epoch, empty } = requestVote;
  if (epoch < record.promised) {
    return undefined;
  }
  const promised = see(record, epoch);
  return empty ? withIncarnationRecords(promised, [{ ...empty, epoch, sequence: 0 }]) : promised;
}

/**
 * Returns the record of a member that has seen this epoch and now rejects all lower ones. `before`
 * must keep the previous epoch, however the new one became known. Otherwise a candidate whose epoch
 * is known before it requests votes (through a `fenced` message) would overlook the last leader's
 * epoch and resume with its own outdated state.
 */
export function see(record: GroupRecord, epoch: number): GroupRecord {
  return epoch > record.promised ? { ...record, promised: epoch, before: record.promised } : record;
}

/**
 * Returns the group record with any newer incarnation records added. An empty member stores none:
 * the records exist to accompany its vote, and its vote does not count.
 */
export function withIncarnationRecords(
  record: GroupRecord,
  incarnationRecords: readonly IncarnationRecord[],
): GroupRecord {
  if (record.syncedEpoch === 0) {
    return record;
  }
  const merged = newestIncarnationRecords([...record.incarnationRecords, ...incarnationRecords]);
  const same =
    merged.length === record.incarnationRecords.length &&
    merged.every((incarnationRecord) => record.incarnationRecords.includes(incarnationRecord));
  return same ? record : { ...record, incarnationRecords: merged };
}

/** Returns the newest record of each slot, sorted by slot. */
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
