/**
 * Consecutive pipelined commands on the same partition, which run as one transaction and so share
 * one round of replication.
 */

import { type TimeSlice, UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import {
  isTouchesTooMuch,
  mayPassAlone,
  UnstoredWrite,
} from "#core/contracts/requests/transaction.ts";
import { mayWrite } from "#core/engine/operations/table.ts";
import { commandOf } from "../commands/table/table.ts";
import { argumentBytesOf, type Part, sharesOf } from "../commands/toolkit/plans.ts";
import { sample } from "../commands/toolkit/sample.ts";
import { errorReply, exceedsLimit } from "../resp/errors.ts";
import type { Args, Parser } from "../resp/parser.ts";
import { joined, type Reply } from "../resp/reply.ts";
import type { Client } from "../session/client.ts";
import { errorCodeOf } from "../session/counts.ts";
import type { Found } from "../session/keyspace.ts";
import { report } from "../session/monitor.ts";
import { track } from "./tracked.ts";

const COMMANDS_MAX = 1_000;
/** The memory of a merged command with its plan, its operations and its result. */
const COMMAND_BYTES = 2 * 1024;
const BYTES_MAX = 256 * 1024;
/**
 * The most scripts in one pipeline. They share one time budget, and if they exceeded it, they would
 * be rerun one per round trip. That can be slower than new scripts arrive, so a backlog would never
 * clear.
 */
const SCRIPTS_MAX = 40;
/** A part with one operation builds its reply quickly, so the clock is read once for this many. */
const QUICK_PARTS_MAX = 64;
/** A pipeline that exceeds a limit is divided into this many smaller pipelines. */
const DIVISOR = 4;

/**
 * Limits the size of retried pipelines. It maps each command of a refused pipeline to the most
 * parts that a new pipeline starting with that command may have.
 */
const partsMaxFrom = new WeakMap<Args, number>();

type ReplyOf = (part: Part, at: number) => Reply | Promise<Reply>;

export class Pipeline implements Part {
  readonly operations: Operation[] = [];
  mergedWrites = 0;
  /** The error reply to the pipeline's commands, if the pipeline failed as a whole. */
  failure: Reply | undefined;
  readonly #parts: Part[] = [];
  /** The position in `#commands` of each part's first command. */
  readonly #starts: number[] = [];
  /** The reply to each part, once it is built. */
  readonly #replies: Reply[] = [];
  readonly #partsMax: number;
  readonly #commandsMax: number;
  /** The commands that were taken from the parser. The first `#added` belong to `#parts`. */
  readonly #commands: Args[];
  readonly #client: Client;
  readonly #parser: Parser;
  #added = 0;
  #partition: number | undefined;
  #bytes: number;
  #scripts = 0;
  /** How many rounds of replication the parts would take if they ran separately. */
  #rounds = 0;

  constructor(first: Args, client: Client, parser: Parser) {
    this.#commands = [first];
    this.#bytes = argumentBytesOf(first);
    this.#partsMax = partsMaxFrom.get(first) ?? COMMANDS_MAX;
    this.#commandsMax = Math.min(COMMANDS_MAX, client.room.equalPartBytes / COMMAND_BYTES);
    this.#client = client;
    this.#parser = parser;
  }

  /** Takes the next command from the parser, if it has arrived and fits. */
  take(): Args | undefined {
    const isFull =
      this.#commands.length >= this.#commandsMax || this.#parts.length >= this.#partsMax;
    const args = isFull ? undefined : this.#parser.peek();
    if (args === undefined || args instanceof Error) return undefined;
    this.#bytes += argumentBytesOf(args);
    if (this.#bytes > BYTES_MAX) return undefined;
    this.#parser.take();
    this.#commands.push(args);
    return args;
  }

  /**
   * Adds a part, which consists of the commands taken since the previous part. Returns false if the
   * pipeline must end, and the caller must then call `close`.
   */
  add(part: Part): boolean {
    const { keyspace, server } = this.#client;
    for (const operation of part.operations) {
      // The partition of a script without declared keys is not known yet.
      if (operation.key === "" && server.service.partitioned !== undefined) return false;
      const partition = keyspace.partitionOf(operation.key);
      this.#partition ??= partition;
      if (partition !== this.#partition) return false;
      if (operation.do === "call" && operation.script !== undefined) this.#scripts += 1;
    }
    if (this.#scripts > SCRIPTS_MAX) return false;
    if (part.operations.length > 0) this.#rounds += 1;
    if (part.operations.some(mayWrite)) this.mergedWrites += 1;
    this.#parts.push(part);
    this.#starts.push(this.#added);
    this.#added = this.#commands.length;
    for (const operation of part.operations) this.operations.push(operation);
    // Stop if the pipeline starts with a PUBLISH. No write precedes that message, so merging would
    // only delay it.
    return this.#rounds > 0;
  }

  /**
   * Returns whether the pipeline is worth running. If not, puts back all commands but the first.
   */
  close(): boolean {
    const savesRounds = this.#rounds > 1;
    this.#putBack(savesRounds ? this.#added : 1);
    const { tracker } = this.#client;
    if (savesRounds && tracker !== undefined) {
      const commands = this.#commands.map((args) => ({ command: commandOf(args), args }));
      track(tracker, commands, this.#client);
    }
    return savesRounds;
  }

  reply(results: readonly Found[]): Reply | Promise<Reply> {
    let end = 0;
    return this.#replyInOrder((part) => {
      const start = end;
      end += part.operations.length;
      const share = end === start + 1 ? [results[start] as Found] : results.slice(start, end);
      return part.reply(share, this.#client);
    });
  }

  replyToError(error: unknown): Reply | Promise<Reply> {
    if (!mayPassAlone(error)) return this.#fail(error);
    // Split a pipeline with scripts only if it exceeded the limit on bytes touched. Splitting it
    // for any other limit could rerun an endless script several times.
    const divides = this.#scripts === 0 ? exceedsLimit(error) : isTouchesTooMuch(error);
    const partsMax = divides ? Math.ceil(this.#parts.length / DIVISOR) : 0;
    for (const args of this.#commands) partsMaxFrom.set(args, partsMax);
    this.#putBack(0);
    return "";
  }

  /**
   * Reports each command with an equal share of the total time. Commands that were put back into
   * the parser are reported later.
   */
  report(totalMs: number): void {
    const client = this.#client;
    const ms = totalMs / this.#commands.length;
    const commands = this.failure === undefined ? this.#commands : this.#withoutUnrun();
    const { counts, monitors } = client.server;
    for (let at = 0, end = 1; at < commands.length; at = end++) {
      const args = commands[at] as Args;
      // CLIENT LIST shows the last command of the pipeline.
      client.command = commandOf(args);
      report(client.command, args, client, ms);
      // Count a run of one command at once. A name says too little if it may have subcommands.
      if (monitors.size > 0 || client.command.typed.includes(" ")) continue;
      while (end < commands.length && (commands[end] as Args)[0] === args[0]) end++;
      const repeats = end - at - 1;
      counts.addCalls(client.command.typed, repeats, repeats * ms);
      client.commands += repeats;
    }
  }

  /** Like `report`, for `kvnode top`. A transaction has sampled the commands within it. */
  sample(totalMs: number): void {
    const client = this.#client;
    const shareMs = totalMs / this.#commands.length;
    const add = (args: Args, replyBytes: number, ms: number) =>
      sample(client, { command: commandOf(args), args, replyBytes, ms });
    for (const [at, reply] of this.#replies.entries()) {
      const own = this.#commands.slice(this.#starts[at], this.#starts[at + 1]);
      const isTransaction = own.length > 1;
      if (isTransaction) add(own[0] as Args, 0, 0);
      add(own.at(-1) as Args, isTransaction ? 0 : Buffer.byteLength(reply), shareMs * own.length);
    }
  }

  /** Returns the commands, except those between the MULTI and the EXEC of a failed transaction. */
  #withoutUnrun(): Args[] {
    return this.#parts.flatMap(({ operations }, at) => {
      const own = this.#commands.slice(this.#starts[at], this.#starts[at + 1]);
      return operations.length === 0 ? own : own.toSpliced(1, own.length - 2);
    });
  }

  /**
   * Builds the replies of a pipeline that has failed. A part without operations, such as PUBLISH,
   * still runs. A node whose disk has failed still answers reads: it throws UnstoredWrite with
   * their results, and the reads reply with those results.
   */
  #fail(error: unknown): Reply | Promise<Reply> {
    const failure = errorReply(error);
    this.failure = failure;
    const shares = error instanceof UnstoredWrite ? sharesOf(this.#parts, error.results) : [];
    return this.#replyInOrder((part, at) => {
      if (part.operations.length === 0) return part.reply([], this.#client);
      const share = part.operations.some(mayWrite) ? undefined : shares[at];
      return share ? part.reply(share, this.#client) : (part.replyToError?.(error) ?? failure);
    });
  }

  /**
   * Builds the replies in time slices and awaits each, because a PUBLISH may have many subscribers,
   * and may have to wait for a slow node.
   */
  #replyInOrder(replyOf: ReplyOf, slice = this.#client.slice(UNSTOPPABLE)): Reply | Promise<Reply> {
    for (let at = this.#replies.length; at < this.#parts.length; at++) {
      const part = this.#parts[at] as Part;
      let reply: Reply | Promise<Reply>;
      try {
        reply = replyOf(part, at);
      } catch (error) {
        reply = errorReply(error);
      }
      const isQuick = part.operations.length === 1 && (at + 1) % QUICK_PARTS_MAX > 0;
      if (reply instanceof Promise || (!isQuick && slice.over)) {
        return this.#replyLater(reply, replyOf, slice);
      }
      this.#addReply(reply);
    }
    return joined(this.#replies);
  }

  async #replyLater(reply: Reply | Promise<Reply>, replyOf: ReplyOf, slice: TimeSlice) {
    this.#addReply(await Promise.resolve(reply).catch(errorReply));
    if (slice.over) await slice.next();
    return this.#replyInOrder(replyOf, slice);
  }

  #addReply(reply: Reply): void {
    const at = this.#replies.push(reply) - 1;
    if (errorCodeOf(reply) === undefined) return;
    const { typed } = commandOf(this.#commands[this.#starts[at] as number] as Args);
    this.#client.server.counts.addReply(reply, typed);
  }

  #putBack(kept: number): void {
    while (this.#commands.length > kept) this.#parser.putBack(this.#commands.pop() as Args);
  }
}
