/** The group or cluster that receives a copy: which keys it has, and whether it keeps them. */

import { bytesOfKey, exactKey } from "#base/encoding/binary-keys.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { kvnodeAtNode } from "#base/text/terms.ts";
import type { DatabaseList } from "#core/contracts/api/answers.ts";
import type { StatusAnswer, WorkerStatus } from "#core/contracts/api/status.ts";
import { pathOfKey, pathWith } from "../../client/keys.ts";
import { NodeOrder } from "../../client/rounds.ts";
import { selectedDatabase } from "../nodes/database.ts";
import { DeniedError, ForbiddenError, ignoreFailure } from "../nodes/errors.ts";
import { listPages, NodeClient } from "../nodes/node-client.ts";
import { clientForAddress } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import { discoverNodes, retry } from "../nodes/retry.ts";
import { RETRY } from "../transfer/post-batch.ts";

/**
 * The timeout of a status request. It is short because the user's applications are down during the
 * import's final check, and a frozen node must not prolong that downtime.
 */
const SURVEY_MS = 500;

type Status = StatusAnswer & Partial<Pick<WorkerStatus, "cluster" | "primaries" | "partitions">>;

export interface ListedKey {
  readonly key: string;
  readonly keyBase64?: string;
  readonly version: string;
  readonly ttl?: string;
  /** Only a collection has a type. */
  readonly type?: string;
}

interface Listing {
  readonly items: readonly ListedKey[];
  readonly next: string | null;
}

export class Target {
  /** A client for all nodes, which keeps working if the one in --node fails. */
  readonly client: NodeClient;
  readonly #databases: readonly number[];
  /** The last status of each node, by name. */
  readonly #seen = new Map<string, Status>();

  private constructor(client: NodeClient, databases: readonly number[]) {
    this.client = client;
    this.#databases = databases;
  }

  /** `databases` are those that receive keys. */
  static async open(given: NodeClient, databases: readonly number[] = [selectedDatabase()]) {
    await given.status().catch((error: unknown) => {
      if (!(error instanceof ForbiddenError)) throw error;
      throw new ForbiddenError("--follow watches the nodes' status: use a token without a prefix.");
    });
    // A trial listing fails with a clear error at a controller, or at a node without databases.
    await listPages(given, { limit: 1, values: false }).next();
    const nodes = new NodeOrder([given.url]);
    await discoverNodes(nodes, given);
    const target = new Target(new NodeClient([...nodes.known], given.timeoutMs), databases);
    await target.check();
    return target;
  }

  /** Yields all keys of the selected database without their values, in pages that are not empty. */
  async *pages(): AsyncGenerator<readonly ListedKey[]> {
    for (let after: string | null | undefined; after !== null;) {
      const path = pathWith("/kv", { limit: 1_000, values: false, after });
      const { items, next }: Listing = await this.atLeader((node) => node.get(path));
      if (items.length > 0) yield items;
      after = next;
    }
  }

  /** Returns undefined if the selected database lacks the key. */
  find(key: string): Promise<ListedKey | undefined> {
    const path = pathOfKey(Buffer.from(bytesOfKey(key), "latin1"));
    return this.atLeader(async (node) => {
      const reply = await node.request({ path });
      if (reply.status === 404) return undefined;
      if (!reply.ok) throw refusal(reply);
      return JSON.parse(reply.text) as ListedKey;
    });
  }

  /** Like `pages`, for the keys' names, as byte strings. */
  async *names(): AsyncGenerator<string[]> {
    for await (const items of this.pages()) yield items.map(nameOf);
  }

  /** Counts the keys of the selected database, without a scan if the nodes keep such a count. */
  countKeys(): Promise<number> {
    return this.atLeader(async (node) => {
      const reply = await node.request({ path: "/databases" });
      // An ACL user without SELECT may not list the databases.
      if (reply.status === 403) return countByScan(node);
      if (!reply.ok) throw refusal(reply);
      const databases = reply.body.databases as DatabaseList["databases"];
      const own = databases.find(({ db }) => db === selectedDatabase());
      if (own === undefined) return 0;
      if (own.keys !== undefined) return own.keys;
      // A partition has only one count for all its databases.
      return databases.length > 1 ? countByScan(node) : keysAtPrimaries(await this.#survey(node));
    });
  }

  /** Throws if keys that were confirmed may be gone. */
  async check(): Promise<void> {
    for (const status of await this.atLeader((node) => this.#survey(node))) {
      const loss = lossBetween(this.#seen.get(status.node) ?? status, status, this.#databases);
      if (loss !== undefined) throw new CommandError(`The node ${status.node} ${loss}.`);
      this.#seen.set(status.node, status);
    }
  }

  /**
   * Returns the statuses of the nodes that respond. Throws unless that includes the primary of
   * every partition, because only primaries evict keys.
   */
  async #survey(node: NodeClient): Promise<Status[]> {
    const own = await node.status<Status>();
    const ask = (url: string) => node.at(url, SURVEY_MS).status<Status>().catch(ignoreFailure);
    const all = [own, ...(await Promise.all(this.client.urls.map(ask)))].flatMap((it) => it ?? []);
    const statuses = [...new Map(all.map((it) => [it.node, it])).values()];
    const led = statuses.reduce((sum, { primaries = 0 }) => sum + primaries, 0);
    if (led >= (own.cluster?.partitions ?? 0)) return statuses;
    throw new CommandError(
      `Some partitions have no primary that responds: see ${kvnodeAtNode("status")}.`,
    );
  }

  /**
   * Runs `read` at the leader, because a follower may lack acknowledged keys. Like a write, it is
   * retried during a failover.
   */
  atLeader<T>(read: (node: NodeClient) => Promise<T>): Promise<T> {
    const { client } = this;
    const attempt = async () => {
      const { role, leader } = await client.status();
      const node =
        role === "follower" && leader
          ? await clientForAddress(client, leader)
          : client.at(client.url);
      const result = await read(node);
      if (/leader|worker/.test((await node.status()).role)) return result;
      throw new CommandError(
        `The group has no leader: see ${kvnodeAtNode("status")}.`,
        EXIT.unreachable,
      );
    };
    return retry(new NodeOrder([client.url]), attempt, {
      pauseMs: RETRY.everyMs,
      endMs: performance.now() + RETRY.forMs,
      isTransient: (error) => !(error instanceof DeniedError),
    });
  }
}

const nameOf = ({ key, keyBase64 }: ListedKey) => bytesOfKey(exactKey(key, keyBase64));

async function countByScan(node: NodeClient): Promise<number> {
  const reply = await node.request({ path: "/usage?delimiter=", isLong: true });
  if (!reply.ok) throw refusal(reply);
  return Number(reply.body.keys);
}

function keysAtPrimaries(workers: readonly Status[]): number {
  const led = workers.flatMap((it) => it.partitions ?? []).filter(({ role }) => role === "primary");
  // During a handover, two workers may report the same partition.
  const counts = new Map(led.map(({ partition, keys }) => [partition, keys]));
  return counts.values().reduce((sum, keys) => sum + keys, 0);
}

function lossBetween(
  before: Status,
  now: Status,
  databases: readonly number[],
): string | undefined {
  const { evictedKeys = 0, evictionDatabases } = now.memory ?? {};
  const isEvictable = evictionDatabases?.some((db) => databases.includes(db)) ?? true;
  if (isEvictable && evictedKeys > 0 && evictedKeys !== before.memory?.evictedKeys) {
    return "is full and has evicted keys; raise MAX_MEMORY";
  }
  const [oldId, id] = [before, now].map((it) => it.groupId ?? it.cluster?.id);
  const isUnsafe = now.writeQuorum === 0 && now.members?.length > 1 && now.epoch !== before.epoch;
  const hasLoss = now.possibleLoss.some((loss) => !before.possibleLoss.includes(loss));
  if (!(isUnsafe || hasLoss || (oldId && id && oldId !== id))) return undefined;
  return "may have lost keys in a restart or failover; use a data directory and a write quorum";
}
