/**
 * The hand-written text of the stories, in display order: the title, the setup, the bug, and how
 * kvnode avoids it. The steps themselves are recorded.
 */

import type { Story } from "../../../src/console/stories/story.ts";
import type { ScheduleName } from "../schedules/schedules.ts";

export interface StoryText extends Pick<Story, "title" | "about" | "takeaway" | "slip"> {
  /**
   * Words from the one step that `slip` describes. Comparing the two runs does not find that step:
   * they often diverge earlier, where the correct code does something that the bug leaves out.
   */
  readonly slipAt: string;
}

export const STORY_TEXTS: Partial<Record<ScheduleName, StoryText>> = {
  "unfenced-leader": {
    title: "Split brain: two leaders at once",
    about:
      "Node 2 has become leader, but node 0 does not know that, so both accept writes. If a " +
      "follower still accepts writes from the old leader, a write is acknowledged that the " +
      "new leader never receives.",
    slip:
      "Node 1 has voted for node 2, but still confirms a write from the old leader, node 0. " +
      "Node 2 never receives that write.",
    slipAt: "Node 1 confirms receipt to node 0",
    takeaway: "The follower rejects the old leader, because the epoch acts as a fencing token.",
  },
  "own-promise-alone": {
    title: "A failover that loses a write",
    about:
      "Node 2 is cut off while a write is acknowledged. If it can become leader with too " +
      "few votes, the group continues without that write.",
    slip: "Node 2 becomes leader with only its own vote, so it never learns about the write.",
    slipAt: "becomes leader",
    takeaway:
      "A new leader needs enough votes that at least one comes from a node that has the write.",
  },
  "read-of-the-deposed": {
    title: "The old leader's stale read",
    about:
      "Node 0 has been replaced as leader but does not know it. A client sends it a " +
      "linearizable read, and gets a value that had already been overwritten.",
    slip: "Node 0 responds without checking that it is still the leader.",
    slipAt: "A client reads k0 on node 0",
    takeaway:
      "A leader confirms with its followers that it is still the leader before it serves a " +
      "linearizable read.",
  },
  "full-disk": {
    title: "Confirmed, but not on disk",
    about:
      "A follower confirms a write although its disk is full. If it crashes now, only the " +
      "leader has the write.",
    slip: "Node 1 confirms the write without having stored it.",
    slipAt: "Node 1 confirms receipt",
    takeaway: "A follower confirms a write only after storing it on disk.",
  },
  "dead-value": {
    title: "A write comes back from the dead",
    about:
      "While cut off from the other nodes, node 0 accepts a write that is never " +
      "acknowledged. Another node becomes leader. When node 0 rejoins, it must discard that " +
      "write.",
    slip: "Node 0 merges its unacknowledged write into the state that it gets from the new leader.",
    slipAt: "sends node 0 the state of the new epoch",
    takeaway:
      "A node that rejoins adopts the new leader's state and discards its own conflicting " +
      "writes.",
  },
  "forgotten-tombstone": {
    title: "A deleted key comes back",
    about:
      "Node 2 is cut off while a key is deleted. A delete leaves a marker called a " +
      "tombstone. If the tombstone is dropped as soon as a quorum has it, node 2 never " +
      "learns about the delete.",
    slip: "The tombstone is gone, so node 2 never learns that the key was deleted.",
    slipAt: "All links are restored",
    takeaway: "The tombstone is kept until every follower has it.",
  },
  overtaken: {
    title: "The most advanced node misses a write",
    about:
      "Two writes arrive out of order, so one follower has only the later one and the other " +
      "only the earlier one. A new leader that copies the state of the most advanced node " +
      "loses the earlier write.",
    slip: "Node 1 replaces its state with that of node 2, and drops a write that only node 1 had.",
    slipAt: "becomes leader",
    takeaway: "The new leader merges the data of all nodes that voted for it.",
  },
  "blank-promise": {
    title: "A vote from a node that lost its data",
    about:
      "Node 1 had an acknowledged write and then lost its disk. Now empty, it votes for " +
      "node 2, which assumes that its voters have all acknowledged writes between them.",
    slip: "Node 1 no longer has the write, but its vote still counts.",
    slipAt: "Node 1 votes for node 2",
    takeaway: "The vote of a node that has lost its data does not count.",
  },
  "promise-under-way": {
    title: "A vote that was not stored",
    about:
      "Node 1 casts a vote and restarts before the vote is delivered. If it has forgotten " +
      "the vote, it supports two leaders at once.",
    slip:
      "Node 1 voted for node 0 in epoch 4, but forgot that in the restart and follows node 2 " +
      "again.",
    slipAt: "Node 1 confirms receipt to node 2",
    takeaway: "A node stores its vote before sending it.",
  },
  "quorum-unheard": {
    title: "A lowered quorum that few nodes know about",
    about:
      "The write quorum is lowered while most nodes are cut off, and a write is " +
      "acknowledged under the new quorum. Then a node that still assumes the old quorum " +
      "becomes leader.",
    slip: "One confirmation is now enough, but only nodes 0 and 1 know that.",
    slipAt: "is now acknowledged",
    takeaway:
      "Lowering the quorum is itself a write. It takes effect only after the old quorum has " +
      "confirmed it.",
  },
  "led-since": {
    title: "A former leader returns too easily",
    about:
      "Node 0 restarts, believes that it was the last leader, and tries to resume. In the " +
      "meantime, another node has become leader and acknowledged a write.",
    slip: "Node 0 resumes with only two votes, and neither voter knows about epoch 2.",
    slipAt: "node 0 becomes leader",
    takeaway:
      "A returning leader needs enough votes that at least one voter would know about a newer " +
      "leader.",
  },
  "half-way-there": {
    title: "Confirmed before catching up",
    about:
      "Node 0 is catching up in three pages. If it confirms new writes before the last one, " +
      "it counts toward the quorum, although its data would not survive an election.",
    slip: "Node 0 confirms a write while it is still missing older ones.",
    slipAt: "Node 0 confirms receipt",
    takeaway: "A follower confirms nothing until it has caught up.",
  },
  "overwritten-in-catch-up": {
    title: "Overwritten during catch-up",
    about:
      "Node 2 catches up in pages. A key changes between two pages, so neither contains it. " +
      "If node 2 considers itself complete after the last page, an acknowledged write has " +
      "fewer replicas than the leader thinks.",
    slip: "Node 2 reports that it has everything, but it has never received k3.",
    slipAt: "Node 2 confirms receipt",
    takeaway: "The follower also waits for all writes made before the last page was built.",
  },
  "two-names": {
    title: "One node counts twice",
    about:
      "For a while, node 1's hostname points to node 2. Node 2 confirms a write under both " +
      "names, and the leader counts it as two followers.",
    slip: "Node 0 gets two confirmations from node 2 and counts two followers.",
    slipAt: "is now acknowledged",
    takeaway: "A node is identified by its own ID, not by the address at which it was reached.",
  },
  "unnoted-memory": {
    title: "A data loss that too few nodes recorded",
    about:
      "Node 2 votes for node 1, loses its disk, and is readmitted by node 0. Node 1 still " +
      "holds the old vote, which node 2 has forgotten.",
    slip:
      "Node 2 counts toward the quorum again, although too few nodes have recorded that its " +
      "old vote is void.",
    slipAt: "is now acknowledged",
    takeaway:
      "Before an empty node counts again, enough other nodes must record its new incarnation, " +
      "which voids its old votes.",
  },
  "forgotten-promise": {
    title: "A recorded data loss is ignored",
    about:
      "Node 2 votes for node 1 and then loses its disk. This time, enough nodes record its " +
      "new incarnation. The last vote that node 1 receives includes that record, and node 1 " +
      "must act on it.",
    slip: "Node 1 still counts the vote that node 2 cast before it lost its data.",
    slipAt: "node 1 becomes leader",
    takeaway: "A candidate discards a vote once it learns that the voter has lost its data.",
  },
  "replaced-at-once": {
    title: "Two membership changes at once",
    about:
      "The operator replaces node 2 with node 3 while the network splits. If the removal starts " +
      "before the addition is complete, the leader's quorum no longer overlaps with that of " +
      "the nodes that have heard of neither change.",
    slip:
      "Node 0 starts the second change before nodes 1 and 2 have confirmed the first, so it " +
      "stops waiting for them.",
    slipAt: "to {0, 1, 3}",
    takeaway:
      "Members change one at a time, and each change needs a quorum of both the old and the " +
      "new voters.",
  },
  "decided-too-early": {
    title: "A precondition sees an uncommitted write",
    about:
      "A client writes one key only if another key does not exist. The leader has just " +
      "accepted a write to that other key, but no follower has it yet. If the leader " +
      "rejects the request and then crashes, it has revealed a write that never committed.",
    slip: "Node 0 reveals a write that no other node has.",
    slipAt: "The precondition fails",
    takeaway: "A leader reports a precondition's result only after what it checked has committed.",
  },
  "read-too-early": {
    title: "A batch reads an uncommitted write",
    about:
      "A client reads a key in a batch, just after the leader has accepted a write to it. " +
      "If the leader responds before that write is replicated and then crashes, the client " +
      "has seen a value that never committed.",
    slip: "Node 0 returns a write that no other node has.",
    slipAt: "A client reads tc on node 0",
    takeaway: "A batch returns only after everything it read has committed.",
  },
  "applied-twice": {
    title: "A retry is applied twice",
    about:
      "A follower forwards an append to the leader, which replicates it and crashes before its " +
      "reply arrives. The follower cannot know the outcome, so it retries at the next " +
      "leader. If that leader does not recognize the request, it appends a second time.",
    slip: "Node 2 runs the retry without looking for a record of the first attempt.",
    slipAt: "sends tl = r0r0",
    takeaway:
      "A forwarded write stores its reply in the same batch, so any leader that has the write " +
      "answers a retry with that reply.",
  },
  "half-a-batch": {
    title: "Half a batch",
    about:
      "Three keys are written in one batch, and one of them is overwritten later. Node 2 " +
      "was cut off and catches up in two pages, with the overwritten key in the second. If " +
      "it serves the first page right away, a reader sees only part of the batch.",
    slip: "Node 2 makes the first page readable before the second has arrived.",
    slipAt: "sends catch-up data to node 2",
    takeaway: "A follower exposes the data from a catch-up only when all of it has arrived.",
  },
};
