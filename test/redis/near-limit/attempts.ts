/**
 * Writes that a node may refuse, or leave indeterminate. Each creates or deletes one whole key in
 * one request, and Redis gets it only if it has taken effect.
 */
import { runCommands } from "../../support/data/redis-dataset.ts";
import type { Place } from "../../upgrade/fleet.ts";
import { Wire } from "../wire.ts";
import { creationOf } from "./changes.ts";
import { STYLES } from "./requests.ts";
import { bytesOf, keyOf, type Series, type Words } from "./series.ts";
import type { Servers } from "./servers.ts";

export interface Attempt {
  readonly series: Series;
  readonly action: "create" | "delete";
  /** A client sends about this much before it reads the replies. */
  readonly batchBytes: number;
}

export const NAMES_DISK = /\b(disk|space|volume)\b/;
/** A node that cannot serve closes its connections, which leaves an empty reply. */
const INDETERMINATE = /^(-INDETERMINATE |$)/;
const DISK_ERROR = new RegExp(`^-(OOM|TRYAGAIN|INDETERMINATE) .*${NAMES_DISK.source}|^$`);
/** Members report the lost quorum or leader if another's disk is full. */
const GROUP_ERROR = new RegExp(`^-(TRYAGAIN|NOREPLICAS|INDETERMINATE) |${DISK_ERROR.source}`);

function requestOf({ series, action }: Attempt, index: number): readonly Words[] {
  if (action === "delete") return [["DEL", keyOf(series, index)]];
  const commands = creationOf(series, index);
  return commands.length === 1 ? commands : STYLES.transactions(commands);
}

export class Attempts {
  readonly #servers: Servers;
  /** The keys of the indeterminate writes. */
  readonly #doubtful: { readonly series: Series; readonly index: number }[] = [];

  constructor(servers: Servers) {
    this.#servers = servers;
  }

  /** Sends batches until a write fails. Resolves to its error, or to nothing if none has. */
  async send(node: Place, attempt: Attempt): Promise<string | undefined> {
    const { series, batchBytes } = attempt;
    const batchKeys = Math.ceil(batchBytes / (bytesOf(series) / series.keys));
    for (let first = 0; first < series.keys; first += batchKeys) {
      const end = Math.min(series.keys, first + batchKeys);
      const error = await this.#sendBatch(node, attempt, { first, end });
      if (error !== undefined) return error;
    }
    return undefined;
  }

  async #sendBatch(node: Place, attempt: Attempt, keys: { first: number; end: number }) {
    const { series } = attempt;
    const allowed = this.#servers.setup.isGroup ? GROUP_ERROR : DISK_ERROR;
    const indexes = Array.from({ length: keys.end - keys.first }, (_, at) => keys.first + at);
    const requests = indexes.map((index) => requestOf(attempt, index));
    const replies = await lastRepliesAt(node.redisPort, series.database, requests);
    const isError = (reply: string) => reply === "" || reply.startsWith("-");
    const acknowledged = requests.filter((_, at) => !isError(replies[at]!));
    const expected = await lastRepliesAt(this.#servers.redis.port, series.database, acknowledged);
    for (const [at, reply] of replies.entries()) {
      const index = indexes[at]!;
      if (isError(reply) ? !allowed.test(reply) : reply !== expected.shift()) {
        const shown = JSON.stringify(reply.slice(0, 300));
        throw new Error(
          `kvnode replies ${shown} when asked to ${attempt.action} ${keyOf(series, index)}`,
        );
      }
      if (INDETERMINATE.test(reply)) this.#doubtful.push({ series, index });
    }
    return replies.find(isError);
  }

  /**
   * Gives Redis the indeterminate writes that the node shows, and takes back the others. The node
   * may change its mind until it has stored a later write.
   */
  async resolve(): Promise<void> {
    const { nodes, redis } = this.#servers;
    for (const [series, doubts] of Map.groupBy(this.#doubtful, (it) => it.series)) {
      const select = ["SELECT", series.database];
      const questions = [select, ...doubts.map(({ index }) => ["EXISTS", keyOf(series, index)])];
      const [, ...shown] = await runCommands(nodes[0]!.redisPort, questions);
      const [, ...known] = await runCommands(redis.port, questions);
      const repairs = doubts.flatMap(({ index }, at) => {
        if (shown[at] === known[at]) return [];
        if (shown[at] === 0) return [["DEL", keyOf(series, index)]];
        return creationOf(
          { ...series, expiry: series.expiry && { atMs: series.expiry.atMs } },
          index,
        );
      });
      await runCommands(redis.port, [select, ...repairs]);
    }
  }
}

/** The last reply to a transaction is its result. */
async function lastRepliesAt(port: number, database: number, requests: (readonly Words[])[]) {
  using wire = new Wire(port);
  const replies = await wire.pipelined([`SELECT ${database}`, ...requests.flat()]);
  let last = 0;
  return requests.map(({ length }) => {
    last += length;
    return replies[last]!;
  });
}
