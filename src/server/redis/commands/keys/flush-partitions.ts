/**
 * Takes a flush from the client's node to every partition. A large flush only hides its keys, so
 * this may also wait for the background sweep that deletes them.
 */
import { delay } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import type { Args } from "../../resp/parser.ts";
import type { Client } from "../../session/client.ts";
import type { Found } from "../../session/keyspace.ts";
import { callBy } from "../toolkit/plans.ts";
import { FLUSH_OPTIONS, isSweeping, mayReplyEarly } from "./flush-call.ts";

/**
 * How many partitions are flushed at once. A worker holds each batch in memory until its commit.
 */
const PARTITIONS_AT_ONCE = 4;
/** The most keys deleted in one batch. A batch blocks a slow node for about 10 µs per key. */
const BATCH_KEYS_MAX = { lateReply: 200_000, earlyReply: 20_000 };
/** The sweep of flushed keys pauses after each request, so frequent polls would slow it down. */
const POLL_EVERY_MS = 200;

export class PartitionFlush {
  readonly #name: string;
  readonly #client: Client;
  /**
   * Set once part of the flush may have been applied. From then on, an error must not tell the
   * client that nothing was applied.
   */
  #mayBeApplied = false;

  constructor(name: string, client: Client) {
    this.#name = name;
    this.#client = client;
  }

  async run(): Promise<void> {
    const { server, token, keyspace } = this.#client;
    const partitions = server.service.partitioned?.partitionsWith(token?.prefix ?? "") ?? [0];
    // Probe all leaders first, so that if one is down, the flush is refused before it deletes a
    // key.
    if (partitions.length > 1) await Promise.all(partitions.map((it) => keyspace.runIn(it, [])));
    try {
      await this.#flushAndWait(partitions);
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      if (!this.#mayBeApplied && error.code !== "interrupted") throw error;
      const cause = error.details.cause ?? error.code;
      const message = `Only some of the keys may have been deleted (${cause}); repeat the command.`;
      throw new KvError({ code: "interrupted", message, outcome: "indeterminate" });
    }
  }

  async #flushAndWait(partitions: readonly number[]): Promise<void> {
    const { server, keyspace } = this.#client;
    const { lateReply, earlyReply } = BATCH_KEYS_MAX;
    const options = [FLUSH_OPTIONS.mayHide, `${lateReply}`, `${earlyReply}`];
    const results = await this.#flushEach(partitions, options);
    // Wait until this node has the flush, so that INFO reflects it. INFO uses no read barrier
    // itself, and the write's quorum need not include this node.
    if (results.values().some(mayReplyEarly)) return await keyspace.passBarrier();
    for (const [partition, found] of results) {
      while (isSweeping(found) && (await this.#isSweeping(partition))) {
        await delay(server.clock, POLL_EVERY_MS);
      }
    }
    await keyspace.deletedAll();
  }

  async #isSweeping(partition: number): Promise<boolean> {
    return isSweeping((await this.#send(partition, [FLUSH_OPTIONS.poll], false)).results);
  }

  /** Flushes the partitions, a few at a time. Resolves to the results by partition. */
  async #flushEach(partitions: readonly number[], options: Args) {
    const due = [...partitions];
    const found = new Map<number, readonly Found[]>();
    const errors: unknown[] = [];
    const flushDue = async () => {
      while (due.length > 0 && errors.length === 0) {
        const partition = due.shift() as number;
        const { version, results } = await this.#send(partition, options, true);
        this.#mayBeApplied ||= version !== null;
        found.set(partition, results);
      }
    };
    const failed = (error: unknown) => {
      this.#mayBeApplied ||= error instanceof KvError && error.outcome === "indeterminate";
      errors.push(error);
    };
    await Promise.all(Array.from({ length: PARTITIONS_AT_ONCE }, () => flushDue().catch(failed)));
    if (errors.length > 0) throw errors[0];
    return found;
  }

  /**
   * Sends a flush call. It has no keys, so it never shares a transaction: a write that followed the
   * flush entry in the same batch would be hidden too.
   */
  #send(partition: number, options: Args, writes: boolean) {
    const call = callBy(this.#client, { keys: [], args: [this.#name, ...options], writes });
    return this.#client.keyspace.runIn(partition, [call]);
  }
}
