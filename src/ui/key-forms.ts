/** The logic of the Write Key, Read Key and List Keys forms. key-forms-view.ts renders them. */

import { count, duration } from "../base/words.ts";
import type { Confirmation } from "./confirmation.ts";
import {
  itemsIn,
  type ListItem,
  pathOfKey,
  problemOfKey,
  shorten,
  type TakenAs,
  takeValue,
  valueIn,
} from "./keys.ts";
import type { Ask, Reply } from "./net/reply.ts";
import { failureNote, type Note } from "./old-parts.ts";
import type { Fields } from "./page.ts";

/** Choices besides the worker IDs: any worker that is up, or a local read at every worker. */
export const ANY = "";
export const EVERY = "*";

/** A worker that the page can reach through the controller. */
export interface Target {
  readonly id: string;
  readonly up: boolean;
}

export interface KeyFormsParts {
  readonly ask: Ask;
  readonly redraw: () => void;
  readonly confirmation: Confirmation;
  /** Undefined if all requests go to the page's own node. */
  readonly targets: (() => readonly Target[]) | undefined;
  /** The path prefix for writes. By default, it is the same as for reads. */
  readonly writesBelow?: () => string;
  /** The read level that is selected at first. */
  readonly defaultLevel: () => "local" | "linearizable";
  /** What to call the nodes that confirm a write. */
  readonly confirmedBy: () => "replica" | "follower";
  /** Called for each key that is written, read or deleted. */
  readonly onKey?: (key: string) => void;
  /** Called for each acknowledged write. */
  readonly onWrite?: () => void;
}

/** One node's response to a read. */
export interface ReadAnswer {
  readonly asked: string;
  /** The value as JSON. If it is undefined, `note` explains why. */
  readonly value: string | undefined;
  readonly version: string;
  /** The remaining TTL, such as `30s`. */
  readonly ttl: string | undefined;
  readonly by: string;
  readonly ms: number;
  readonly note: Note | undefined;
}

export interface ListShown {
  readonly prefix: string;
  readonly worker: string;
  readonly items: readonly ListItem[];
  readonly next: string | null;
  /** The number of keys on the previous pages. */
  readonly before: number;
}

const PAGE_SIZE = 20;
const BUSY: Note = { tone: "busy", title: "Waiting for the response …", sentence: "" };

export class KeyForms {
  readonly parts: KeyFormsParts;
  writeNote: Note | undefined;
  readNote: Note | undefined;
  reads: readonly ReadAnswer[] = [];
  listNote: Note | undefined;
  list: ListShown | undefined;
  /** The current input, from which the form previews how the value will be stored. */
  typed: { value: string; as: TakenAs } = { value: "", as: "auto" };

  constructor(parts: KeyFormsParts) {
    this.parts = parts;
  }

  async act(name: string, fields: Fields): Promise<void> {
    if (name === "typed") this.typed = { value: fields.value ?? "", as: takenAs(fields.as) };
    else if (name === "write") await this.#write(fields);
    else if (name === "read") await this.#read(fields);
    else if (name === "delete") await this.#delete(fields);
    else if (name === "list") await this.#list(fields, 0);
    else if (name === "next-page") await this.#nextPage();
    else return;
    this.parts.redraw();
  }

  async #write(fields: Fields): Promise<void> {
    const key = fields.key ?? "";
    const taken = takeValue(fields.value ?? "", takenAs(fields.as));
    const problem = problemOfKey(key) ?? ("problem" in taken ? taken.problem : undefined);
    const base = this.#baseOfWrite(fields.worker);
    if (problem !== undefined || base === undefined || "problem" in taken) {
      this.writeNote = problem === undefined ? NO_WORKER_UP : notSent(problem);
      return;
    }
    this.#show("writeNote", BUSY);
    const ttl = (fields.ttl ?? "").trim();
    const body = `{"value":${taken.json}${ttl && `,"ttl":${JSON.stringify(ttl)}`}}`;
    const reply = await this.parts.ask({ method: "PUT", path: pathOfKey(base, key), body });
    this.writeNote = reply.ok
      ? { tone: "ok", title: "Written.", sentence: this.#confirmed(key, reply) }
      : failureNote(reply, { isWrite: true });
    this.parts.onKey?.(key);
    if (reply.ok) this.parts.onWrite?.();
  }

  async #read(fields: Fields): Promise<void> {
    const key = fields.key ?? "";
    const problem = problemOfKey(key);
    const everyone = fields.worker === EVERY ? (this.parts.targets?.() ?? []) : undefined;
    const base = this.#baseOf(fields.worker);
    this.reads = [];
    if (problem !== undefined) {
      this.readNote = notSent(problem);
    } else if (everyone !== undefined && everyone.length > 0) {
      this.#show("readNote", BUSY);
      const asked = everyone.map(({ id }) => this.#readAt(viaBase(id), id, key, "local"));
      this.reads = await Promise.all(asked);
      this.readNote = undefined;
      this.parts.onKey?.(key);
    } else if (base === undefined || everyone !== undefined) {
      this.readNote = NO_WORKER_UP;
    } else {
      this.#show("readNote", BUSY);
      const level = fields.level === "local" ? "local" : "linearizable";
      const answer = await this.#readAt(base, fields.worker ?? "", key, level);
      this.readNote = answer.note;
      this.reads = answer.note === undefined ? [answer] : [];
      this.parts.onKey?.(key);
    }
  }

  async #readAt(base: string, asked: string, key: string, level: string): Promise<ReadAnswer> {
    const reply = await this.parts.ask({ path: pathOfKey(base, key, `level=${level}`) });
    const by = typeof reply.body.node === "string" ? reply.body.node : asked;
    const ttl = typeof reply.body.ttl === "string" ? reply.body.ttl : undefined;
    const shared = { asked, by, ms: reply.ms, version: String(reply.body.version ?? ""), ttl };
    if (!reply.ok)
      return { ...shared, value: undefined, note: failureNote(reply, { isWrite: false }) };
    return { ...shared, value: valueIn(reply.text), note: undefined };
  }

  async #delete(fields: Fields): Promise<void> {
    const key = fields.key ?? "";
    const problem = problemOfKey(key);
    const base = this.#baseOfWrite(fields.worker === EVERY ? ANY : fields.worker);
    if (problem !== undefined || base === undefined) {
      this.readNote = problem === undefined ? NO_WORKER_UP : notSent(problem);
      this.reads = [];
      return;
    }
    const wanted = await this.parts.confirmation.ask({
      title: `Delete ${shorten(key, 60)}?`,
      text: "The key and its value will be removed from every replica.",
      yes: "Delete",
    });
    if (!wanted) return;
    this.reads = [];
    this.#show("readNote", BUSY);
    const reply = await this.parts.ask({ method: "DELETE", path: pathOfKey(base, key) });
    if (!reply.ok) this.readNote = failureNote(reply, { isWrite: true });
    else if (reply.body.existed === false) {
      this.readNote = { tone: "ok", title: "Nothing to delete.", sentence: "No such key." };
    } else {
      this.readNote = { tone: "ok", title: "Deleted.", sentence: this.#confirmed(key, reply) };
    }
    this.parts.onKey?.(key);
  }

  async #nextPage(): Promise<void> {
    if (this.list?.next == null) return;
    const { prefix, worker, next, before, items } = this.list;
    await this.#list({ prefix, worker, after: next }, before + items.length);
  }

  async #list(fields: Fields, before: number): Promise<void> {
    const { prefix = "", worker = ANY, after } = fields;
    const base = this.#baseOf(worker);
    if (base === undefined) {
      this.listNote = NO_WORKER_UP;
      return;
    }
    const query = new URLSearchParams({ limit: String(PAGE_SIZE) });
    if (prefix !== "") query.set("prefix", prefix);
    if (after !== undefined) query.set("after", after);
    const reply = await this.parts.ask({ path: `${base}/kv?${query}` });
    if (!reply.ok) {
      this.listNote = failureNote(reply, { isWrite: false });
      return;
    }
    const items = itemsIn(reply.text);
    const next = typeof reply.body.next === "string" ? reply.body.next : null;
    this.list = { prefix, worker, items, next, before };
    this.listNote = this.list.items.length === 0 ? noKeys(prefix) : undefined;
  }

  /** The path prefix for requests to a worker, or undefined if no worker is up. */
  #baseOf(worker: string | undefined): string | undefined {
    if (this.parts.targets === undefined) return "";
    if (worker !== undefined && worker !== ANY && worker !== EVERY) return viaBase(worker);
    const up = this.parts.targets().find((target) => target.up);
    return up === undefined ? undefined : viaBase(up.id);
  }

  #baseOfWrite(worker: string | undefined): string | undefined {
    return this.parts.writesBelow?.() ?? this.#baseOf(worker);
  }

  #confirmed(key: string, reply: Reply): string {
    const { acks, required, version, node } = reply.body;
    const by = count(Number(acks), this.parts.confirmedBy());
    return (
      `${shorten(key, 60)} is at version ${version}, confirmed by ${by} (${required} ` +
      `required) and acknowledged by ${node} in ${duration(reply.ms)}.`
    );
  }

  #show(place: "writeNote" | "readNote", note: Note): void {
    this[place] = note;
    this.parts.redraw();
  }
}

const NO_WORKER_UP: Note = {
  tone: "failed",
  title: "No worker is up.",
  sentence: "Start a worker and try again.",
};

function viaBase(worker: string): string {
  return `/via/${encodeURIComponent(worker)}`;
}

function takenAs(text: string | undefined): TakenAs {
  return text === "text" || text === "json" ? text : "auto";
}

function notSent(problem: string): Note {
  return { tone: "failed", title: "Not sent.", sentence: problem };
}

function noKeys(prefix: string): Note {
  const which = prefix === "" ? "There are no keys yet." : `No key starts with ${prefix}.`;
  return { tone: "ok", title: which, sentence: "" };
}
