/**
 * The scripts that a node knows, by their SHA-1. They are not replicated data: each node tells the
 * others about a new script, and asks them for one that it lacks, as it does after a restart.
 */

import { hash } from "node:crypto";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import type { Script } from "../lua/run.ts";
import { ScriptShelf } from "./shelf.ts";

/** `SCRIPT LOAD` and `EVAL` have separate limits, so generated scripts can't evict loaded ones. */
export type ScriptOrigin = "load" | "eval";

const MIB = 1024 * 1024;

export function scriptOf(source: string): Script {
  return { sha: hash("sha1", Buffer.from(source, "latin1"), "hex"), source };
}

/** Whether the reply says that a script does not compile. Such a script is not cached. */
export function isCompileError(reply: string): boolean {
  return reply.startsWith("-ERR Error compiling script");
}

export class ScriptCache {
  readonly #peers: Peers;
  readonly #onFlush: () => void;
  readonly #shelves = {
    load: new ScriptShelf({ scripts: 10_000, bytes: 16 * MIB }),
    eval: new ScriptShelf({ scripts: 1_000, bytes: 8 * MIB }),
  };
  #flushCount = 0;

  constructor(peers: Peers, onFlush: () => void) {
    this.#peers = peers;
    this.#onFlush = onFlush;
    peers.serve("script.load", (payload) => void this.#receive(payload));
    peers.serve("script.find", ([sha = ""]) => this.#describe(sha));
    peers.serve("script.flush", () => void this.#clear());
  }

  get size(): number {
    return this.#shelves.load.size + this.#shelves.eval.size;
  }

  get(sha: string): Script | undefined {
    return this.#shelves.load.get(sha) ?? this.#shelves.eval.get(sha);
  }

  /** Keeps the script on this node only. `owner` is the prefix of the client's token. */
  add(script: Script, origin: ScriptOrigin, owner = ""): void {
    const { load, eval: evaluated } = this.#shelves;
    if (load.get(script.sha) !== undefined) return;
    if (origin === "load") evaluated.delete(script.sha);
    this.#shelves[origin].add(script, owner);
  }

  /** Drops a script from `EVAL` that did not compile. */
  forget(sha: string): void {
    this.#shelves.eval.delete(sha);
  }

  /** Resolves when every reachable node has the script. */
  async load(script: Script, owner = ""): Promise<void> {
    this.add(script, "load", owner);
    await this.#peers.ask("script.load", ["load", script.source, owner]);
  }

  /** Tells the other nodes about a script from `EVAL`, without waiting for them. */
  announce({ source }: Script, owner = ""): void {
    this.#peers.broadcast("script.load", ["eval", source, owner]);
  }

  /** Asks the other nodes for a script, and keeps it if one of them has it. */
  async fetch(sha: string): Promise<void> {
    const flushCount = this.#flushCount;
    const answers = await this.#peers.ask("script.find", [sha]);
    // An answer from before a flush would bring the script back, and then spread it again.
    if (flushCount === this.#flushCount) for (const payload of answers) this.#receive(payload);
  }

  async flush(): Promise<void> {
    this.#clear();
    await this.#peers.ask("script.flush", []);
  }

  #describe(sha: string): string[] {
    const script = this.get(sha);
    if (script === undefined) return [];
    return [this.#shelves.load.get(sha) ? "load" : "eval", script.source];
  }

  #receive([origin, source, owner]: readonly string[]): void {
    if (source === undefined) return;
    this.add(scriptOf(source), origin === "load" ? "load" : "eval", owner);
  }

  #clear(): void {
    this.#flushCount += 1;
    this.#shelves.load.clear();
    this.#shelves.eval.clear();
    this.#onFlush();
  }
}
