/** Describes the messages between nodes in words. */

import type { Assignment } from "../../../src/api/assignment.ts";
import type { PeerMessage } from "../../../src/api/messages.ts";
import type { Transaction } from "../../../src/api/transaction.ts";
import { ByteReader, FrameError } from "../../../src/base/codec.ts";
import type { Tone } from "../../../src/console/stories/story.ts";
import type { Entry } from "../../../src/entries/entry.ts";
import { generationOf } from "../../../src/entries/epoch.ts";
import { votersOf } from "../../../src/entries/membership.ts";
import { QUORUM_KEY, quorumOf } from "../../../src/entries/quorum-entry.ts";
import { readCall } from "../../../src/routing/calls/records.ts";
import { nameOf } from "../invariants/operation-log.ts";
import type { DecisionMessage } from "./events.ts";
import { type Cast, listOf, namesOf } from "./names.ts";

/** The parts of a sentence about a message, which may have several senders or receivers. */
export interface Sending {
  readonly from: string;
  readonly to: string;
  readonly what: string;
  /** Conjugates a verb for the number of senders: `s("send")`. */
  readonly s: (verb: string) => string;
}

export interface Words {
  /** Messages of the same kind can be merged into one sentence. */
  readonly kind: string;
  /** The entries that it carries, or a short label if it carries none. */
  readonly items: readonly string[];
  readonly text: (sending: Sending) => string;
  readonly tone: Tone;
}

/** The keys that clients write in a story. All other keys are internal. */
const CLIENT_KEY = /^(k\d|t[abclm]|staged)$/;

/** For example, `k0 = w1` or `k1 deleted`. */
function listed(entries: readonly Entry[]): string[] {
  const own = entries.filter(({ key }) => CLIENT_KEY.test(key));
  return own.map(({ key, value }) =>
    value === undefined ? `${key} deleted` : `${key} = ${nameOf(value)}`,
  );
}

/** Returns undefined if the message is irrelevant to the story. */
export function wordsOf(message: PeerMessage | DecisionMessage, cast: Cast): Words | undefined {
  switch (message.type) {
    case "decision":
      return wordsOfDecision(message.assignment, cast);
    case "entries":
      return (
        wordsOfJoint(message.entries) ??
        carrying("entries", listed(message.entries), ({ from, to, what, s }) => {
          const carried = what.replaceAll(/(\w+) deleted/g, "the deletion of $1");
          return `${from} ${s("send")} ${carried} to ${to}.`;
        })
      );
    case "calls":
      // In a cluster's story, the sentence about the client's request says that it is forwarded.
      return cast.noun === "node" ? wordsOfCall(message.bytes) : undefined;
    case "page":
      return carrying("page", listed(message.page.entries), ({ from, to, what, s }) => {
        return `${from} ${s("send")} catch-up data to ${to}: ${what}.`;
      });
    case "fetched":
      return carrying("fetched", listed(message.entries), ({ from, what, s }) => {
        return `${from} ${s("send")} the candidate the entries it may be missing: ${what}.`;
      });
    case "compared": {
      const gone = message.absent.filter((key) => CLIENT_KEY.test(key)).map((key) => `no ${key}`);
      return carrying("compared", [...listed(message.entries), ...gone], (sending) => {
        const { from, to, what, s } = sending;
        return `${from} ${s("send")} ${to} the state of the new epoch: ${what}.`;
      });
    }
    case "acknowledge":
      // A follower's acks do not count until it has caught up.
      if (!message.ack.synced) {
        return undefined;
      }
      return say("ack", ({ from, to, s }) => `${from} ${s("confirm")} receipt to ${to}.`, "good");
    default:
      return wordsOfElection(message, cast);
  }
}

/** Describes a forwarded append, or the reply to one. */
function wordsOfCall(bytes: Uint8Array): Words {
  const transaction = transactionIn(bytes);
  if (transaction?.operations[0]?.do !== "append") {
    return say("reply", ({ from, to }) => `${from} replies to ${to}.`, "good");
  }
  const { value } = transaction.operations[0];
  return transaction.attempt?.doubtMs === undefined
    ? say(`append ${value}`, ({ from, to }) => `${from} forwards the request to ${to}.`)
    : say(`retry ${value}`, ({ from, to }) => `${from} has no reply, so it retries at ${to}.`);
}

/** Calls and replies have the same message type, but a reply does not decode as a call. */
function transactionIn(bytes: Uint8Array): Transaction | undefined {
  try {
    const call = readCall(new ByteReader(bytes));
    return "request" in call ? (call.request as Transaction) : undefined;
  } catch (error) {
    if (error instanceof FrameError) return undefined;
    throw error;
  }
}

/** Describes the entry that changes the voters, if it is among these. */
function wordsOfJoint(entries: readonly Entry[]): Words | undefined {
  const { membership } = quorumOf(
    entries.find(({ key }) => key === QUORUM_KEY),
    0,
  );
  if (membership?.outgoing === undefined) {
    return undefined;
  }
  const [before, after] = [membership.outgoing.slots, votersOf(membership)];
  return say(`voters ${after.join(",")}`, ({ from, to, s }) => {
    const change = `from {${before.join(", ")}} to {${after.join(", ")}}`;
    return `${from} ${s("tell")} ${to} that the voters change ${change}.`;
  });
}

/** Describes a partition's new assignment. */
function wordsOfDecision(assignment: Assignment, cast: Cast): Words {
  const { generation, primary, members, learners, earlier } = assignment;
  const lane = (worker: string) => Number(worker.slice(1));
  const others = members.filter(({ worker }) => worker !== primary);
  const follow = others.length === 1 ? "is a follower" : "are followers";
  const parts = [
    `${namesOf(cast, [lane(primary)])} is the primary`,
    `${namesOf(
      cast,
      others.map(({ worker }) => lane(worker)),
    )} ${follow}`,
    ...learners.map(({ worker }) => `${namesOf(cast, [lane(worker)])} is a learner`),
  ];
  const label = `epoch ${generation}: ${members.map(({ worker }) => lane(worker)).join(",")}`;
  const before = earlier.map((one) => one.generation);
  const epochs = `epoch${before.length === 1 ? "" : "s"} ${listOf(before)}`;
  const also = before.length === 0 ? "" : ` (members of ${epochs} still vote)`;
  const text: Words["text"] = ({ to }) => {
    const roles = `${listOf(parts)}${also}`;
    return `The controller sends ${to} the assignment for epoch ${generation}: ${roles}.`;
  };
  return { ...say(label, text), kind: `decision ${generation} ${listOf(parts)}${also}` };
}

/** Describes the messages of elections, fencing and admission. */
function wordsOfElection(message: PeerMessage, cast: Cast): Words | undefined {
  switch (message.type) {
    case "requestVote": {
      const epoch = generationOf(message.epoch);
      return say(`epoch ${epoch}?`, ({ from, to, s }) => {
        const campaigns = `${from} ${s("campaign")} for epoch ${epoch}`;
        return `${campaigns} and ${s("ask")} ${to} to vote.`;
      });
    }
    case "vote":
      return say("vote", ({ from, to, s }) => `${from} ${s("vote")} for ${to}.`);
    case "fenced": {
      const epoch = generationOf(message.promised);
      return say(
        `no: epoch ${epoch}`,
        ({ from, to, s }) => {
          const voted = `${from} ${s("have")} voted in epoch ${epoch}`;
          return `${voted} and ${s("reject")} ${to} as an outdated leader.`;
        },
        "good",
      );
    }
    case "recordIncarnation": {
      const who = namesOf(cast, [message.slot]);
      return say(`${who} lost data`, ({ from, to, s }) => {
        return `${from} ${s("ask")} ${to} to record that ${who} lost its data.`;
      });
    }
    case "incarnationRecorded":
      return say(
        "recorded",
        ({ from, to, s }) => `${from} ${s("confirm")} the record to ${to}.`,
        "good",
      );
    default:
      return undefined;
  }
}

function say(label: string, text: Words["text"], tone: Tone = "plain"): Words {
  return { kind: label, items: [label], text, tone };
}

/** Describes a message with entries, or returns undefined if none of them is a client's. */
function carrying(kind: string, items: readonly string[], text: Words["text"]): Words | undefined {
  return items.length === 0 ? undefined : { kind, items, text, tone: "plain" };
}

/** Whether the message is narrated because of the entries it carries. */
export function isCarrier({ kind }: Words): boolean {
  return ["entries", "page", "fetched", "compared"].includes(kind);
}

/** The sentence for the messages that all of `from` sent to all of `to`. */
export function sentence(
  words: Words,
  of: { cast: Cast; from: readonly number[]; to: readonly number[]; items: readonly string[] },
): string {
  const from = namesOf(of.cast, of.from);
  const third: Readonly<Record<string, string>> = { have: "has" };
  const text = words.text({
    from: from.charAt(0).toUpperCase() + from.slice(1),
    to: namesOf(of.cast, of.to),
    what: listOf(of.items),
    s: (verb) => (of.from.length > 1 ? verb : (third[verb] ?? `${verb}s`)),
  });
  return text;
}
