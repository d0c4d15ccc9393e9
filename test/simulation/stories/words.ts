/** What nodes say to each other, in words. */
import type { Assignment } from "../../../src/api/assignment.ts";
import type { Entry } from "../../../src/entries/entry.ts";
import { generationOf } from "../../../src/entries/epoch.ts";
import type { PeerMessage } from "../../../src/replication/messages.ts";
import type { Tone } from "../../../src/ui/stories/story.ts";
import { nameOf } from "../truth/operation-log.ts";
import type { DecisionMessage } from "./happenings.ts";
import { type Cast, listOf, namesOf } from "./names.ts";

/** Who sends what to whom; the same kind of message often goes to several, or comes from them. */
export interface Sending {
  readonly from: string;
  /** `it` or `they`. */
  readonly they: string;
  readonly to: string;
  readonly what: string;
  /** Puts a word in the form that fits the number of senders: `s("send")`. */
  readonly s: (verb: string) => string;
}

export interface Words {
  /** Messages with the same kind can be told together. */
  readonly kind: string;
  /** What it carries, one by one; a few words where it carries nothing. */
  readonly items: readonly string[];
  readonly text: (sending: Sending) => string;
  readonly tone: Tone;
}

/** What clients of a story write; all else is the group's own. */
const CLIENT_KEY = /^(k\d|t[abcm]|staged)$/;

/** `k0 = w1`, `k1 removed` */
function listed(entries: readonly Entry[]): string[] {
  const own = entries.filter(({ key }) => CLIENT_KEY.test(key));
  return own.map(({ key, value }) =>
    value === undefined ? `${key} removed` : `${key} = ${nameOf(value)}`,
  );
}

/** Undefined where the message does not matter to the story. */
export function wordsOf(message: PeerMessage | DecisionMessage, cast: Cast): Words | undefined {
  switch (message.type) {
    case "decision":
      return wordsOfDecision(message.assignment, cast);
    case "entries":
      return carrying("entries", listed(message.entries), ({ from, to, what, s }) => {
        const carried = what.replaceAll(/(\w+) removed/g, "the removal of $1");
        return `${from} ${s("send")} ${carried} to ${to}.`;
      });
    case "page":
      return carrying("page", listed(message.page.entries), ({ from, to, what, s }) => {
        return `${from} ${s("bring")} ${to} up to date: ${what}.`;
      });
    case "fetched":
      return carrying("fetched", listed(message.entries), ({ from, what, s }) => {
        return `${from} ${s("hand")} over what the others may lack: ${what}.`;
      });
    case "compared": {
      const gone = message.absent.filter((key) => CLIENT_KEY.test(key)).map((key) => `no ${key}`);
      return carrying("compared", [...listed(message.entries), ...gone], (sending) => {
        const { from, to, what, s } = sending;
        return `${from} ${s("tell")} ${to} what holds in its epoch: ${what}.`;
      });
    }
    case "acknowledge":
      // Before it is up to date, nothing that a node holds counts.
      if (!message.ack.synced) {
        return undefined;
      }
      return say(
        "I have it",
        ({ from, to, s }) => `${from} ${s("confirm")} that to ${to}.`,
        "good",
      );
    default:
      return wordsOfTakeover(message, cast);
  }
}

/** Who is to keep the partition from now on. */
function wordsOfDecision(assignment: Assignment, cast: Cast): Words {
  const { generation, primary, members, learners, earlier } = assignment;
  const lane = (worker: string) => Number(worker.slice(1));
  const others = members.filter(({ worker }) => worker !== primary);
  const follow = others.length === 1 ? "follows" : "follow";
  const parts = [
    `${namesOf(cast, [lane(primary)])} leads`,
    `${namesOf(
      cast,
      others.map(({ worker }) => lane(worker)),
    )} ${follow}`,
    ...learners.map(({ worker }) => `${namesOf(cast, [lane(worker)])} learns`),
  ];
  const label = `epoch ${generation}: ${members.map(({ worker }) => lane(worker)).join(",")}`;
  const before = earlier.map((one) => one.generation);
  const epochs = `epoch${before.length === 1 ? "" : "s"} ${listOf(before)}`;
  const also = before.length === 0 ? "" : `, and that the members of ${epochs} still count`;
  const text: Words["text"] = ({ to }) => {
    return `The controller tells ${to} that in epoch ${generation} ${listOf(parts)}${also}.`;
  };
  return { ...say(label, text), kind: `decision ${generation} ${listOf(parts)}${also}` };
}

/** Who asks whom to follow, and what is answered. */
function wordsOfTakeover(message: PeerMessage, cast: Cast): Words | undefined {
  switch (message.type) {
    case "requestVote": {
      const epoch = generationOf(message.epoch);
      return say(`epoch ${epoch}?`, ({ from, to, s }) => {
        const wish = `${from} ${s("want")} to lead in epoch ${epoch}`;
        return `${wish}, and ${s("ask")} ${to} to obey no older leader.`;
      });
    }
    case "vote":
      return say("I promise", ({ from, to, s }) => `${from} ${s("promise")} that to ${to}.`);
    case "fenced": {
      const epoch = generationOf(message.promised);
      return say(
        `no: epoch ${epoch}`,
        ({ from, they, to, s }) => {
          const promised = `${they} ${s("have")} promised epoch ${epoch}`;
          return `${from} ${s("refuse")} ${to}, whose epoch is over: ${promised}.`;
        },
        "good",
      );
    }
    case "recordIncarnation": {
      const who = namesOf(cast, [message.slot]);
      return say(`${who} forgot`, ({ from, to, s }) => {
        return `${from} ${s("have")} ${to} note that ${who} lost its memory.`;
      });
    }
    case "incarnationRecorded":
      return say(
        "noted",
        ({ from, to, s }) => `${from} ${s("tell")} ${to} that it is noted.`,
        "good",
      );
    default:
      return undefined;
  }
}

function say(label: string, text: Words["text"], tone: Tone = "plain"): Words {
  return { kind: label, items: [label], text, tone };
}

/** A message with entries, if some of them are clients'. */
function carrying(kind: string, items: readonly string[], text: Words["text"]): Words | undefined {
  return items.length === 0 ? undefined : { kind, items, text, tone: "plain" };
}

/** Whether it is told for what it carries. */
export function isCarrier({ kind }: Words): boolean {
  return ["entries", "page", "fetched", "compared"].includes(kind);
}

/** The sentence for messages that all these have sent to all those. */
export function sentence(
  words: Words,
  of: { cast: Cast; from: readonly number[]; to: readonly number[]; items: readonly string[] },
): string {
  const from = namesOf(of.cast, of.from);
  const third: Readonly<Record<string, string>> = { have: "has" };
  const text = words.text({
    from: from.charAt(0).toUpperCase() + from.slice(1),
    they: of.from.length > 1 ? "they" : "it",
    to: namesOf(of.cast, of.to),
    what: listOf(of.items),
    s: (verb) => (of.from.length > 1 ? verb : (third[verb] ?? `${verb}s`)),
  });
  return text;
}
