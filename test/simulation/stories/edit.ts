/**
 * Makes a story of a recording. Nothing is added to what happened; what does not matter to the
 * clients' keys is left out: pings, the search for a leader, confirmations that repeat themselves.
 */
import { CLIENT, type Telling, type ToldNode, type Tone } from "../../../src/ui/stories/story.ts";
import type { Beat, DraftArrow, Tells } from "./beats.ts";
import { askedLabel, heardWords } from "./client-words.ts";
import { Closing } from "./closing.ts";
import { Decided } from "./decided.ts";
import { wordsOfDeed } from "./deed-words.ts";
import type { Answer, Deed, Happening, Question } from "./happenings.ts";
import { type Cast, capital, namesOf } from "./names.ts";
import { OpenWays } from "./open-ways.ts";
import type { Recording } from "./record.ts";
import { shorten } from "./shorten.ts";
import { promiseOf, wordsOfViolation } from "./verdict-words.ts";
import { type Words, wordsOf } from "./words.ts";

export function edit(recording: Recording): Telling {
  const editor = new Editor(recording);
  for (const happening of upToTheEnd(recording.happenings)) {
    editor.take(happening);
  }
  if (recording.rule === undefined && recording.values !== undefined) {
    editor.close(recording.values);
  }
  const { beats, arrows } = editor;
  return { ...shorten({ beats, arrows, cast: recording.cast }), broken: promiseOf(recording.rule) };
}

/** Ends with the broken promise, behind all that belongs to the same moment. */
function upToTheEnd(happenings: readonly Happening[]): readonly Happening[] {
  const at = happenings.findIndex(({ kind }) => kind === "broken");
  if (at === -1) {
    return happenings;
  }
  const after = happenings.slice(at + 1);
  const later = after.findIndex(({ kind }) => kind !== "portrait" && kind !== "answered");
  const sameMoment = later === -1 ? after : after.slice(0, later);
  return [...happenings.slice(0, at), ...sameMoment, ...happenings.slice(at, at + 1)];
}

function isDecision({ tells }: Beat): boolean {
  return tells.kind === "sends" && tells.words.kind.startsWith("decision");
}

type Sent = Extract<Happening, { kind: "sent" }>;

class Editor {
  readonly beats: Beat[] = [];
  readonly arrows: DraftArrow[] = [];
  readonly #cast: Cast;
  readonly #nodes: ToldNode[];
  readonly #ways = new OpenWays();
  readonly #closing = new Closing();
  readonly #decided = new Decided();
  /** Keys that somebody writes; what is read besides does not matter. */
  readonly #written: ReadonlySet<string>;
  /** Messages that are told, by their number in the recording. */
  readonly #told = new Map<number, DraftArrow>();
  readonly #slots = new Map<string, number>();
  /** Ways back on which a confirmation says something new. */
  readonly #owed = new Set<string>();
  /** What a node has said already, so that nobody says it twice. */
  readonly #said = new Set<string>();
  #healed = false;
  /** What came to a node after all had healed; told where the node then shows something else. */
  readonly #quiet = new Map<number, { readonly sent: Sent; readonly words: Words }>();
  readonly #brought = new Map<number, { readonly sent: Sent; readonly words: Words }[]>();
  /** Who was to lead last. */
  #candidate: number | undefined;

  constructor({ nodes, cast, happenings }: Recording) {
    const unknown: ToldNode = { role: "follower", epoch: 0, blank: true, shows: {} };
    this.#cast = cast;
    this.#nodes = Array.from({ length: nodes }, () => unknown);
    const questions = happenings.flatMap((each) => (each.kind === "asked" ? each.question : []));
    const writes = questions.flatMap(({ parts }) => parts.filter(({ does }) => does !== "read"));
    this.#written = new Set(writes.map(({ key }) => key));
  }

  take(happening: Happening): void {
    switch (happening.kind) {
      case "portrait":
        this.#portrait(happening.node, happening.portrait);
        break;
      case "deed":
        this.#done(happening.deed);
        break;
      case "sent":
        this.#sent(happening);
        break;
      case "arrived":
        this.#arrived(happening.id);
        break;
      case "asked":
        this.#asked(happening.slot, happening.question);
        break;
      case "answered":
        this.#answered(happening.question, happening.answer);
        break;
      case "broken":
        this.#say(
          wordsOfViolation(happening.violation, {
            ...{ cast: this.#cast, nodes: this.#nodes, keys: [...this.#written] },
            closing: this.#closing,
          }),
          "bad",
        );
    }
  }

  /** Ends with what a client reads when all is well again. */
  close(values: Readonly<Record<string, string>>): void {
    this.#say(`Every promise was kept${this.#closing.text(values)}.`, "good");
  }

  #beat(tells: Tells, tone: Tone): Beat {
    const beat = { tells, tone, nodes: [...this.#nodes] };
    this.beats.push(beat);
    return beat;
  }

  #say(text: string, tone: Tone, sign = ""): Beat {
    return this.#beat({ kind: "text", text, sign }, tone);
  }

  #done(deed: Deed): void {
    if ("ways" in deed) {
      const does = deed.does === "cut" ? "cut" : "open";
      const ways = this.#ways.change(does, deed.ways);
      if (ways.length > 0) {
        this.#beat({ kind: "ways", does, ways }, "fault");
      }
      return;
    }
    if (deed.does === "slow" || deed.does === "arrive") {
      // It is no misfortune, and nobody is told when it ends: then the messages arrive.
      const isSlow = deed.does === "slow";
      this.#ways.change(isSlow ? "cut" : "open", [deed]);
      if (isSlow) {
        const { text, sign } = wordsOfDeed(deed, this.#cast);
        this.#say(text, "fault", sign);
      }
      return;
    }
    if (deed.does === "end-play") {
      this.#healed = true;
      this.#tellOfCandidates();
      this.#beat({ kind: "ends", ...wordsOfDeed(deed, this.#cast) }, "plain");
    } else if (deed.does === "kill" || deed.does === "start") {
      this.#beat({ kind: deed.does === "kill" ? "dies" : "starts", node: deed.node }, "fault");
    } else {
      this.#candidate = deed.does === "promote" ? deed.node : this.#candidate;
      const { text, sign } = wordsOfDeed(deed, this.#cast);
      this.#say(text, "fault", sign);
    }
  }

  #tellOfCandidates(): void {
    for (const [slot, { role }] of this.#nodes.entries()) {
      if (role === "candidate" || (slot === this.#candidate && role === "follower")) {
        const who = capital(namesOf(this.#cast, [slot]));
        this.#say(`${who} does not get enough promises, and so does not lead.`, "good");
      }
    }
  }

  #portrait(slot: number, portrait: ToldNode): void {
    const before = this.#nodes[slot];
    const who = capital(namesOf(this.#cast, [slot]));
    if (this.#healed && before !== undefined) {
      this.#tellWhatCame(slot, before, portrait);
    }
    this.#nodes[slot] = portrait;
    const last = this.beats.at(-1);
    if (before === undefined || last === undefined) {
      return;
    }
    if (this.#healed) {
      last.nodes = [...this.#nodes];
    } else if (portrait.role === "leader" && before.role !== "leader") {
      const text = `${who} leads, in epoch ${portrait.epoch}.`;
      this.#beat({ kind: "leads", node: slot, text }, "plain");
    } else if (portrait.role === "follower" && before.role === "leader") {
      this.#beat({ kind: "steps-down", node: slot, text: `${who} leads no more.` }, "plain");
    } else {
      last.nodes = [...this.#nodes];
    }
  }

  #sent(sent: Sent): void {
    const { id, message } = sent;
    const words = wordsOf(message, this.#cast);
    if (words === undefined || !this.#decided.isNews(sent)) {
      return;
    }
    if (this.#healed) {
      this.#quiet.set(id, { sent, words });
      return;
    }
    if (this.#isNews(sent, words) && !this.#isVain(sent)) {
      this.#told.set(id, this.#sending(sent, words));
    }
  }

  #isNews({ from, to, message }: Sent, { kind, items }: Words): boolean {
    const way = `${from}→${to}`;
    if (message.type === "acknowledge") {
      return this.#owed.delete(way);
    }
    // After the pages of a catch-up, what is compared often says the same.
    const kinds = message.type === "compared" ? ["compared", "page"] : [kind];
    const isNew = items.some(
      (item) => !kinds.some((one) => this.#said.has(`${way} ${one} ${item}`)),
    );
    for (const item of items) {
      this.#said.add(`${way} ${kind} ${item}`);
    }
    return isNew;
  }

  /** Who leads already needs no more promises, and who leads no more is not refused again. */
  #isVain({ to, message }: Sent): boolean {
    const role = this.#nodes[to]?.role;
    return message.type === "vote"
      ? role === "leader"
      : message.type === "fenced" && role === "follower";
  }

  /** A decision that another one replaces before anybody does anything is not told. */
  #forgetReplaced(to: number): void {
    const last = this.beats.findLastIndex((beat) => !isDecision(beat));
    const replaced = this.beats.findIndex(({ tells }, index) => {
      return index > last && tells.kind === "sends" && tells.to === to;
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
    return meanwhile.some(({ tells }) => {
      const isCut = tells.kind === "ways" && tells.does === "cut";
      return isCut && tells.ways.some((way) => way.from === from && way.to === to);
    });
  }

  /** When all has healed, only what makes a node show something else is told. */
  #tellWhatCame(slot: number, before: ToldNode, { shows }: ToldNode): void {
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
    const where = namesOf(this.#cast, [slot]) + (isPassedOn ? ", which passes it on" : "");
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
    const { label, tone } = heardWords(question, answer);
    const leaves = this.#beat({ kind: "hears", slot, question, answer }, tone);
    const arrow = { from: slot, to: CLIENT, tone, type: "hears", wasCut: false };
    this.arrows.push({ ...arrow, items: [label], leaves, arrives: leaves });
    this.#closing.answered(question, answer);
  }

  #partsThatMatter({ parts }: Question) {
    const all = parts.map((part, index) => ({ part, index }));
    const matter = all.filter(({ part }) => this.#written.has(part.key));
    return matter.length === 0 ? all : matter;
  }
}

/** Messages that bring writes, and so are confirmed. */
const CARRIERS = new Set(["entries", "page"]);
