/** Takes a flush from the client's node to every partition, and waits for their sweeps. */
import { delay } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import type { Args } from "../../resp/parser.ts";
import type { Client } from "../../session/client.ts";
import { callBy } from "../toolkit/plans.ts";
import { databasesOf, FLUSH_OPTIONS, isSweeping } from "./flush-call.ts";

/** The feature level from which all nodes respect a flush mark. */
const MARKS_LEVEL = 7;
/** A worker holds each of these batches in memory until it is committed. */
const PARTITIONS_AT_ONCE = 4;
/** The most keys in one batch, which blocks a slow node for about 10 µs per key. */
const BATCH_KEYS_MAX = { withFollowers: 200_000, alone: 20_000 };
/** A sweep rests for a moment after each request, so frequent polls would slow it down. */
const POLL_EVERY_MS = 200;
/** Below this share of the memory limit, the sweep stays ahead of the client's next writes. */
const ROOMY_SHARE = 15 / 16;

export class PartitionFlush {
  readonly #name: string;
  readonly #client: Client;
  /** Set once a refusal would wrongly tell the client that nothing was applied. */
  #mayBeApplied = false;

  constructor(name: string, client: Client) {
    this.#name = name;
    this.#client = client;
  }

  async run(): Promise<void> {
    const { server, token, keyspace } = this.#client;
    const partitions = server.service.partitioned?.partitionsWith(token?.prefix ?? "") ?? [0];
    // A leader that is down refuses the whole command.
    if (partitions.length > 1) await Promise.all(partitions.map((it) => keyspace.runIn(it, [])));
    try {
      if (server.peers.featureLevel >= MARKS_LEVEL) await this.#withMarks(partitions);
      else await this.#withoutMarks(partitions);
      await keyspace.deletedAll();
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      if (!this.#mayBeApplied && error.code !== "interrupted") throw error;
      const cause = error.details.cause ?? error.code;
      const message = `Only some of the keys may have been deleted (${cause}); repeat the command.`;
      throw new KvError({ code: "interrupted", message, outcome: "indeterminate" });
    }
  }

  async #withMarks(partitions: readonly number[]): Promise<void> {
    const { server, token } = this.#client;
    const isAlone = server.service.partitioned === undefined && server.peers.count === 0;
    // Otherwise followers or counts could show the client its old keys.
    const mayReplyEarly = isAlone && !token?.prefix;
    const keysMax = mayReplyEarly ? BATCH_KEYS_MAX.alone : BATCH_KEYS_MAX.withFollowers;
    const sweeping = await this.#flushEach(partitions, [FLUSH_OPTIONS.mayMark, `${keysMax}`]);
    for (const partition of sweeping) {
      while (!(mayReplyEarly && this.#hasRoom()) && (await this.#isSweeping(partition))) {
        await delay(server.clock, POLL_EVERY_MS);
      }
    }
  }

  /** Whether the node accepts writes although the hidden keys still take memory. */
  #hasRoom(): boolean {
    const { service, reportedBytes } = this.#client.server;
    const { memory } = service.status();
    const evictsAnyKey = memory?.eviction === "lru" && memory.evictionDatabases === undefined;
    if (memory === undefined || evictsAnyKey) return true;
    return reportedBytes(memory.usedBytes) < ROOMY_SHARE * reportedBytes(memory.limitBytes);
  }

  async #isSweeping(partition: number): Promise<boolean> {
    return isSweeping((await this.#send(partition, [FLUSH_OPTIONS.poll], false)).results);
  }

  async #withoutMarks(partitions: readonly number[]): Promise<void> {
    try {
      await this.#flushEach(partitions, []);
    } catch (error) {
      if (!(error instanceof KvError) || error.code !== "too_large") throw error;
      for (const database of databasesOf(this.#name, this.#client)) {
        if ((await this.#client.keyspace.deleteAll(database)) > 0) this.#mayBeApplied = true;
      }
    }
  }

  /** Resolves to the partitions that have begun a sweep. */
  async #flushEach(partitions: readonly number[], options: Args): Promise<number[]> {
    const due = [...partitions];
    const sweeping: number[] = [];
    const errors: unknown[] = [];
    const flushDue = async () => {
      while (due.length > 0 && errors.length === 0) {
        const partition = due.shift() as number;
        const { version, results } = await this.#send(partition, options, true);
        this.#mayBeApplied ||= version !== null;
        if (isSweeping(results)) sweeping.push(partition);
      }
    };
    const failed = (error: unknown) => {
      this.#mayBeApplied ||= error instanceof KvError && error.outcome === "indeterminate";
      errors.push(error);
    };
    await Promise.all(Array.from({ length: PARTITIONS_AT_ONCE }, () => flushDue().catch(failed)));
    if (errors.length > 0) throw errors[0];
    return sweeping;
  }

  /** A call without keys never shares a transaction, so no other write can follow a mark. */
  #send(partition: number, options: Args, writes: boolean) {
    const call = callBy(this.#client, { keys: [], args: [this.#name, ...options], writes });
    return this.#client.keyspace.runIn(partition, [call]);
  }
}
