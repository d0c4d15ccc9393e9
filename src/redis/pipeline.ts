/**
 * Merges consecutive pipelined commands on the same partition into one transaction, which saves a
 * replication round trip for each.
 */

import type { Operation } from "../api/operations.ts";
import { runsScript } from "../api/transaction.ts";
import { KvError } from "../base/errors.ts";
import type { Client, Plan } from "./client.ts";
import { errorReply } from "./errors.ts";
import type { Found } from "./keyspace.ts";
import type { Args, Parser } from "./parser.ts";
import { bytesOf, replyOrError, sharesOf } from "./plans.ts";
import { joined, type Reply } from "./reply.ts";

const COMMANDS_MAX = 1_000;
const BYTES_MAX = 256 * 1024;
/** More values would often exceed the room for replies, and would then be read one at a time. */
const READS_MAX = 40;
/**
 * Merged scripts share one time budget. If a backlog exceeded it, its scripts would run one per
 * round trip, which can be slower than new ones arrive, so that the backlog would never clear.
 */
const SCRIPTS_MAX = 32;

export class Pipeline implements Plan {
  readonly operations: Operation[] = [];
  readonly #plans: Plan[] = [];
  readonly #commands: Args[] = [];
  readonly #client: Client;
  readonly #parser: Parser;
  #partition: number | undefined;
  #bytes = 0;
  /** How many operations read a value. */
  #reads = 0;
  #scripts = 0;

  constructor(client: Client, parser: Parser) {
    this.#client = client;
    this.#parser = parser;
  }

  /** Adds a command. Returns false, and must not be called again, if it does not fit. */
  add(plan: Plan, args: Args): boolean {
    const { keyspace, server } = this.#client;
    for (const operation of plan.operations) {
      // The partition of a script without declared keys is not known yet.
      if (operation.key === "" && server.service.partitioned !== undefined) return false;
      const partition = keyspace.partitionOf(operation.key);
      this.#partition ??= partition;
      if (partition !== this.#partition) return false;
      if (BRING_VALUES.has(operation.do)) this.#reads += 1;
    }
    if (runsScript(plan.operations) && ++this.#scripts > SCRIPTS_MAX) return false;
    this.#bytes += bytesOf(args);
    const isSmall = this.#bytes <= BYTES_MAX && this.#reads <= READS_MAX;
    if (!isSmall || this.#plans.length === COMMANDS_MAX) return false;
    this.#plans.push(plan);
    this.#commands.push(args);
    for (const operation of plan.operations) this.operations.push(operation);
    return true;
  }

  reply(results: readonly Found[]): Reply {
    const shares = sharesOf(this.#plans, results);
    return joined(
      this.#plans.map((plan, at) => replyOrError(plan, shares[at] ?? [], this.#client)),
    );
  }

  replyToError(error: unknown): Reply {
    // A group with nodes of 0.1 rejects transactions, but still accepts plain writes. A full one
    // still accepts reads and deletes. Replies that are too large together may fit one at a time.
    const mayPassAlone =
      error instanceof KvError && (error.status < 500 || error.code === "out_of_memory");
    if (!mayPassAlone) return joined(this.#plans.map(() => errorReply(error)));
    for (const args of this.#commands.toReversed()) this.#parser.putBack(args);
    this.#client.unmerged = this.#commands.length;
    this.#client.server.counts.commands -= this.#commands.length;
    return "";
  }
}

const BRING_VALUES: ReadonlySet<string> = new Set(["get", "inspect", "append", "renew"]);
