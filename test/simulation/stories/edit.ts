/**
 * Turns a recording into a story. It adds nothing, but omits what does not affect the clients'
 * keys: heartbeats, leader discovery and repeated acks.
 */
import {
  CLIENT,
  type NodeState,
  type StoryRun,
  type Tone,
} from "../../../src/console/stories/story.ts";
import { wordsOfAction } from "./action-words.ts";
import type { Beat, BeatContent, DraftArrow } from "./beats.ts";
import { askedLabel, responseWords } from "./client-words.ts";
import { Closing } from "./closing.ts";
import { CutLinks } from "./cut-links.ts";
import { Decided } from "./decided.ts";
import type { Answer, FaultAction, Question, RecordedEvent } from "./events.ts";
import { type Cast, capital, namesOf } from "./names.ts";
import type { Recording } from "./record.ts";
import { shorten } from "./shorten.ts";
import { violationOf, wordsOfViolation } from "./verdict-words.ts";
import { type Words, wordsOf } from "./words.ts";

export function edit(recording: Recording): StoryRun {
  const editor = new Editor(recording);
  for (const event of upToTheEnd(recording.events)) {
    editor.take(event);
  }
  if (recording.rule === undefined && recording.values !== undefined) {
    editor.close(recording.values);
  }
  const { beats, arrows } = editor;
  return {
    ...shorten({ beats, arrows, cast: recording.cast }),
    broken: violationOf(recording.rule),
  };
}

/** Cuts the recording at the violation, which is moved after all events of the same moment. */
function upToTheEnd(events: readonly RecordedEvent[]): readonly RecordedEvent[] {
  const at = events.findIndex(({ kind }) => kind === "broken");
  if (at === -1) {
    return events;
  }
  const after = events.slice(at + 1);
  const later = after.findIndex(({ kind }) => kind !== "portrait" && kind !== "answered");
  const sameMoment = later === -1 ? after : after.slice(0, later);
  return [...events.slice(0, at), ...sameMoment, ...events.slice(at, at + 1)];
}

function isDecision({ content }: Beat): boolean {
  return content.kind === "sends" && content.words.kind.startsWith("decision");
}

type Sent = Extract<RecordedEvent, { kind: "sent" }>;

class Editor {
  readonly beats: Beat[] = [];
  readonly arrows: DraftArrow[] = [];
  readonly #cast: Cast;
  readonly #nodes: NodeState[];
  readonly #ways = new CutLinks();
  readonly #closing = new Closing();
  readonly #decided = new Decided();
  /** The keys that clients write. Reads of other keys are omitted. */
  readonly #written: ReadonlySet<string>;
  /** The messages that the story shows, by their ID in the recording. */
  readonly #told = new Map<number, DraftArrow>();
  readonly #slots = new Map<string, number>();
  /** The links on which the next ack confirms something new. */
  readonly #owed = new Set<string>();
  /** What has already been sent on each link, so that retransmissions are omitted. */
  readonly #said = new Set<string>();
  /** A textbook scenario is not checked for violations, so a lost write needs its own sentence. */
  readonly #isUnchecked: boolean;
  #healed = false;
  /**
   * Messages sent after the faults have ended. They are shown only if they change a node's values.
   */
  readonly #quiet = new Map<number, { readonly sent: Sent; readonly words: Words }>();
  readonly #brought = new Map<number, { readonly sent: Sent; readonly words: Words }[]>();
  /** The node that was promoted last. */
  #candidate: number | undefined;

  constructor({ nodes, cast, events, rule, values }: Recording) {
    const unknown: NodeState = { role: "follower", epoch: 0, blank: true, shows: {} };
    this.#cast = cast;
    this.#isUnchecked = rule === undefined && values === undefined;
    this.#nodes = Array.from({ length: nodes }, () => unknown);
    const questions = events.flatMap((each) => (each.kind === "asked" ? each.question : []));
    const writes = questions.flatMap(({ parts }) => parts.filter(({ does }) => does !== "read"));
    this.#written = new Set(writes.map(({ key }) => key));
  }

  take(event: RecordedEvent): void {
    switch (event.kind) {
      case "portrait":
        this.#portrait(event.node, event.portrait);
        break;
      case "deed":
        this.#done(event.action);
        break;
      case "sent":
        this.#sent(event);
        break;
      case "arrived":
        this.#arrived(event.id);
        break;
      case "asked":
        this.#asked(event.slot, event.question);
        break;
      case "answered":
        this.#answered(event.question, event.answer);
        break;
      case "broken":
        this.#say(
          wordsOfViolation(event.violation, {
            cast: this.#cast,
            nodes: this.#nodes,
            keys: [...this.#written],
            closing: this.#closing,
          }),
          "bad",
        );
    }
  }

  /** Ends the story with what a client reads after recovery. */
  close(values: Readonly<Record<string, string>>): void {
    this.#say(`All guarantees held${this.#closing.text(values)}.`, "good");
  }

  #beat(content: BeatContent, tone: Tone): Beat {
    const beat = { content, tone, nodes: [...this.#nodes] };
    this.beats.push(beat);
    return beat;
  }

  #say(text: string, tone: Tone, sign = ""): Beat {
    return this.#beat({ kind: "text", text, sign }, tone);
  }

  #done(action: FaultAction): void {
    if ("ways" in action) {
      const does = action.does === "cut" ? "cut" : "open";
      const ways = this.#ways.change(does, action.ways);
      if (ways.length > 0) {
        this.#beat({ kind: "ways", does, ways }, "fault");
      }
      return;
    }
    if (action.does === "slow" || action.does === "arrive") {
      // The end of a delay is not narrated. The messages simply arrive.
      const isSlow = action.does === "slow";
      this.#ways.change(isSlow ? "cut" : "open", [action]);
      if (isSlow) {
        const { text, sign } = wordsOfAction(action, this.#cast);
        this.#say(text, "fault", sign);
      }
      return;
    }
    if (action.does === "end-play") {
      this.#healed = true;
      this.#narrateCandidates();
      this.#beat({ kind: "ends", ...wordsOfAction(action, this.#cast) }, "plain");
    } else if (action.does === "kill" || action.does === "start") {
      this.#beat({ kind: action.does === "kill" ? "dies" : "starts", node: action.node }, "fault");
    } else {
      this.#candidate = action.does === "promote" ? action.node : this.#candidate;
      const { text, sign } = wordsOfAction(action, this.#cast);
      this.#say(text, "fault", sign);
    }
  }

  #narrateCandidates(): void {
    for (const [slot, { role }] of this.#nodes.entries()) {
      if (role === "candidate" || (slot === this.#candidate && role === "follower")) {
        const who = capital(namesOf(this.#cast, [slot]));
        this.#say(`${who} does not get enough votes to become leader.`, "good");
      }
    }
  }

  #portrait(slot: number, portrait: NodeState): void {
    const before = this.#nodes[slot];
    const who = capital(namesOf(this.#cast, [slot]));
    if (this.#healed && before !== undefined) {
      this.#narrateDelivery(slot, before, portrait);
    }
    this.#nodes[slot] = portrait;
    const last = this.beats.at(-1);
    if (before === undefined || last === undefined) {
      return;
    }
    if (this.#healed) {
      last.nodes = [...this.#nodes];
    } else if (portrait.role === "leader" && before.role !== "leader") {
      const text = `${who} becomes leader in epoch ${portrait.epoch}.`;
      this.#beat({ kind: "leads", node: slot, text }, "plain");
    } else if (portrait.role === "follower" && before.role === "leader") {
      this.#beat({ kind: "steps-down", node: slot, text: `${who} steps down.` }, "plain");
    } else {
      last.nodes = [...this.#nodes];
    }
  }

  #sent(sent: Sent): void {
    const { id, message } = sent;
    const words = wordsOf(message, this.#cast);
    if (words === undefined || !this.#decided.isRelevant(sent)) {
      return;
    }
    if (this.#healed) {
      this.#quiet.set(id, { sent, words });
      return;
    }
    if (this.#isRelevant(sent, words) && !this.#hasNoEffect(sent)) {
      this.#told.set(id, this.#sending(sent, words));
    }
  }

  #isRelevant({ from, to, message }: Sent, { kind, items }: Words): boolean {
    const way = `${from}→${to}`;
    if (message.type === "acknowledge") {
      return this.#owed.delete(way);
    }
    // After a catch-up, the comparison often repeats what its pages contained.
    const kinds = message.type === "compared" ? ["compared", "page"] : [kind];
    const isNew = items.some(
      (item) => !kinds.some((one) => this.#said.has(`${way} ${one} ${item}`)),
    );
    for (const item of items) {
      this.#said.add(`${way} ${kind} ${item}`);
    }
    return isNew;
  }

  /** Whether the message has no effect: a vote for a leader, or the fencing of a follower. */
  #hasNoEffect({ to, message }: Sent): boolean {
    const role = this.#nodes[to]?.role;
    return message.type === "vote"
      ? role === "leader"
      : message.type === "fenced" && role === "follower";
  }

  /** Drops a decision that another one replaces before any node acts on it. */
  #forgetReplaced(to: number): void {
    const last = this.beats.findLastIndex((beat) => !isDecision(beat));
    const replaced = this.beats.findIndex(({ content }, index) => {
      return index > last && content.kind === "sends" && content.to === to;
    });
    const [beat] = replaced === -1 ? [] : this.beats.splice(replaced, 1);
    const arrow = this.arrows.findIndex(({ leaves }) => leaves === beat);
    if (arrow !== -1) {
      this.arrows.splice(arrow, 1);
    }
  }

  #sending({ from, to, message }: Sent, words: Words): DraftArrow {
    if (message.type === "decision") {
      this.#forgetReplaced(to);
    }
    const leaves = this.#beat({ kind: "sends", from, to, words }, words.tone);
    const { items, tone } = words;
    const wasCut = this.#ways.isCut({ from, to });
    const arrow = { from, to, items, tone, type: message.type, leaves, arrives: null, wasCut };
    this.arrows.push(arrow);
    return arrow;
  }

  #arrived(id: number): void {
    const quiet = this.#quiet.get(id);
    if (quiet !== undefined) {
      const { to } = quiet.sent;
      this.#brought.set(to, [...(this.#brought.get(to) ?? []), quiet]);
    }
    const arrow = this.#told.get(id);
    if (arrow === undefined) {
      return;
    }
    if (!this.#healed && (arrow.wasCut || this.#wasCutSince(arrow))) {
      this.#beat({ kind: "late", arrow }, "plain");
    }
    arrow.arrives = this.beats.at(-1) ?? null;
    if (CARRIERS.has(arrow.type)) {
      this.#owed.add(`${arrow.to}→${arrow.from}`);
    }
  }

  #wasCutSince({ leaves, from, to }: DraftArrow): boolean {
    const meanwhile = this.beats.slice(this.beats.indexOf(leaves) + 1);
    return meanwhile.some(({ content }) => {
      const isCut = content.kind === "ways" && content.does === "cut";
      return isCut && content.ways.some((way) => way.from === from && way.to === to);
    });
  }

  /** After the faults have ended, shows only the message that changed a node's values. */
  #narrateDelivery(slot: number, before: NodeState, { shows }: NodeState): void {
    const keys = Object.keys({ ...before.shows, ...shows });
    const changed = keys.filter((key) => before.shows[key] !== shows[key]);
    const bringer = this.#brought.get(slot)?.findLast(({ words }) => {
      return words.items.some((item) => changed.some((key) => item.split(" ").includes(key)));
    });
    if (bringer !== undefined) {
      this.#brought.delete(slot);
      const arrow = this.#sending(bringer.sent, bringer.words);
      arrow.arrives = arrow.leaves;
    }
  }

  #asked(slot: number, asked: Question): void {
    const question = { ...asked, parts: this.#partsThatMatter(asked).map(({ part }) => part) };
    const isPassedOn = this.#cast.noun === "worker" && this.#nodes[slot]?.role !== "leader";
    const where = namesOf(this.#cast, [slot]) + (isPassedOn ? ", which forwards it" : "");
    const leaves = this.#beat({ kind: "asks", slot, where, question }, "plain");
    const arrow = { from: CLIENT, to: slot, tone: "plain" as const, type: "asks", wasCut: false };
    this.arrows.push({ ...arrow, items: [askedLabel(question)], leaves, arrives: leaves });
    this.#slots.set(asked.id, slot);
    this.#closing.asked(question);
  }

  #answered(asked: Question, told: Answer): void {
    const slot = this.#slots.get(asked.id);
    if (slot === undefined) {
      return;
    }
    const matter = this.#partsThatMatter(asked);
    const question = { ...asked, parts: matter.map(({ part }) => part) };
    const found = matter.map(({ index }) => told.found[index] ?? "");
    const answer = told.outcome === "ok" ? { ...told, found } : told;
    const lost = this.#isUnchecked ? this.#closing.lostWrite(question, this.#nodes) : undefined;
    const { label, tone: usual } = responseWords(question, answer);
    const tone = lost === undefined ? usual : "bad";
    const leaves = this.#beat({ kind: "hears", slot, question, answer }, tone);
    const arrow = { from: slot, to: CLIENT, tone, type: "hears", wasCut: false };
    this.arrows.push({ ...arrow, items: [label], leaves, arrives: leaves });
    this.#closing.answered(question, answer);
    if (lost === undefined) return;
    const text = `The write ${lost} is lost, although it was acknowledged. No running node has it.`;
    this.#say(text, "bad", `lost: ${lost}`);
  }

  #partsThatMatter({ parts }: Question) {
    const all = parts.map((part, index) => ({ part, index }));
    const matter = all.filter(({ part }) => this.#written.has(part.key));
    return matter.length === 0 ? all : matter;
  }
}

/** The message types that carry writes and are therefore acknowledged. */
const CARRIERS = new Set(["entries", "page"]);
