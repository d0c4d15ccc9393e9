/** The notes on a changed WRITE_QUORUM that has not applied yet. */

import { named } from "#base/text/terms.ts";
import { anyOf, count, list, nodeInSentence } from "#base/text/words.ts";
import type { Note } from "#core/contracts/api/overview.ts";
import { votingFollowers } from "../contracts/quorum-risk.ts";
import { type Group, type Member, uniqueName } from "./group.ts";
import { note, quorumCommand, type TlsFlags } from "./note.ts";

/** Returns one note for each pending value, with the step that applies or cancels it. */
export function pendingQuorumNotes({ members, leader }: Group, flags: TlsFlags): Note[] {
  const byTarget = Map.groupBy(members, ({ status }) => status?.pendingQuorum);
  return [...byTarget].flatMap(([target, nodes]) => {
    if (target === undefined) return [];
    const who = list(nodes.map((node) => nodeInSentence(uniqueName(node, members))));
    const { message, commands } = nextStep(target, leader, flags);
    const pending = `${named("WRITE_QUORUM")}=${target} is pending on ${who}`;
    return note(`warning: ${pending}${message}`, ...commands);
  });
}

/** The message continues the sentence that names the pending value. */
function nextStep(target: number, leader: Member | undefined, flags: TlsFlags): Note {
  if (leader?.status === undefined) return note(", because there is no leader.");
  const { status, url } = leader;
  const quorum = status.writeQuorum ?? 0;
  const setTo = (value: number) => quorumCommand({ ...flags, node: url }, value, false);
  const state = `, and the write quorum is still ${quorum}.`;
  const cancel = "To cancel the change:";
  const followers = votingFollowers(status);
  const needed = Math.max(target, quorum);
  if (needed > followers.length) {
    const has = count(followers.length, "voting follower");
    return note(`${state} The group has only ${has}, so add members. ${cancel}`, setTo(quorum));
  }
  const absent = followers.filter((one) => !one.connected || !one.synced).map((one) => one.address);
  const lacking = needed - (followers.length - absent.length);
  if (lacking > 0) {
    const start = `start ${anyOf(absent, lacking)}`;
    const needs = `The change needs ${count(needed, "follower")}`;
    return note(`${state} ${needs}: ${start}. ${cancel}`, setTo(quorum));
  }
  if (status.pendingQuorum === target) {
    return note(`${state} It applies when no other change of the group is in progress.`);
  }
  return note(`${state} It applies when such a node leads. To apply it now:`, setTo(target));
}
