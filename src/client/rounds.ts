/** Asks one node after another, and pauses longer and longer when all have been asked. */
import type { KvnodeError } from "./errors.ts";
import type { Nodes } from "./nodes.ts";
import { about, pause } from "./time.ts";

const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 500;

export class Rounds {
  readonly #nodes: Nodes;
  readonly #tried = new Set<string>();
  #pauseMs = PAUSE_MS_MIN;
  /** Whether TLS has failed at every node so far, which no waiting mends. */
  #onlyTlsFailed = true;

  /** `last` is a node that has just failed: the others come first. */
  constructor(nodes: Nodes, last?: string) {
    this.#nodes = nodes;
    if (last !== undefined) this.#tried.add(last);
  }

  /** The node to ask now. */
  next(): string {
    const node = this.#nodes.next(this.#tried) as string;
    this.#tried.add(node);
    return node;
  }

  /** Resolves when the next node may be asked; with false where that is too late or of no use. */
  async goOn(endMs: number, { code }: KvnodeError): Promise<boolean> {
    this.#onlyTlsFailed &&= code === "tls_failed";
    if (this.#nodes.next(this.#tried) === undefined) {
      if (this.#onlyTlsFailed) return false;
      this.#tried.clear();
      const waitMs = about(this.#pauseMs);
      // As much again is left to the node: a change that is cut off at once would be a new doubt.
      if (performance.now() + 2 * waitMs >= endMs) return false;
      await pause(waitMs);
      this.#pauseMs = Math.min(this.#pauseMs * 2, PAUSE_MS_MAX);
    }
    return performance.now() < endMs;
  }
}
