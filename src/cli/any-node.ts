/**
 * Commands that outlive a node: who holds a lock or watches for hours goes on at another one when
 * the node that was named ends.
 */
import { CommandError } from "../base/exit-code.ts";
import { findGroup } from "./group.ts";
import type { NodeClient } from "./node-client.ts";
import { findPartitioned, reachWorkers } from "./partitioned/cluster-status.ts";

/** A node that hangs holds up the others for so long. */
const LEARN_MS = 1_000;

export class AnyNode {
  /** The one to ask comes first. */
  #clients: readonly NodeClient[];
  /** URLs of those that have shut this command out since one last let it in. */
  readonly #shut = new Set<string>();

  constructor(first: NodeClient) {
    this.#clients = [first];
  }

  /** The node to ask. */
  get client(): NodeClient {
    const [first] = this.#clients;
    if (first === undefined) throw new Error("there is no node to ask");
    return first;
  }

  /** Another one is to be asked from now on, where one is known. */
  skip(): void {
    const [first, ...others] = this.#clients;
    if (first !== undefined) this.#clients = [...others, first];
  }

  /** The node to ask has let this command in. */
  admitted(): void {
    this.#shut.clear();
  }

  /** Notes that the node to ask has shut this command out; true once every known one has. */
  shutOut(): boolean {
    return this.#shut.add(this.client.url).size >= this.#clients.length;
  }

  /** Asks who else is there; does nothing where the node does not say. */
  async learn(): Promise<void> {
    try {
      const known = new Set(this.#clients.map(({ url }) => url));
      const found = await neighboursOf(this.client.within(LEARN_MS));
      this.#clients = [
        ...this.#clients,
        ...found.filter((url) => !known.has(url)).map((url) => this.client.at(url)),
      ];
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
    }
  }
}

/** Those that answer now: an address where nobody answers may lead to somebody else from here. */
async function neighboursOf(client: NodeClient): Promise<readonly string[]> {
  const cluster = await findPartitioned(client);
  if (cluster !== undefined) {
    const workers = await reachWorkers(cluster.controller, cluster.status.workers);
    return [...workers.values()].map(({ url }) => url);
  }
  const { members } = await findGroup(client.url, client.timeoutMs);
  return members.filter(({ status }) => status !== undefined).map(({ url }) => url);
}
