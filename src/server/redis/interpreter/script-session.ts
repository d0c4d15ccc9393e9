/** What a running script can do: its `redis.call`s, with its caller's permissions. */

import type { Grant, RedisCall } from "#core/contracts/requests/operations.ts";
import { runOperations } from "#core/engine/operations/table.ts";
import type { View } from "#core/engine/view.ts";
import { includesRole } from "../../security/tokens-file.ts";
import { runsInScripts } from "../commands/table/command.ts";
import { checkCommand, denialOf } from "../commands/table/permissions.ts";
import { findCommand, lookUp } from "../commands/table/table.ts";
import { keyArguments, keysUsedBy } from "../commands/toolkit/plans.ts";
import { reach } from "../commands/toolkit/reach.ts";
import { BudgetExceeded, type Script, type ScriptHost } from "../lua/run.ts";
import { runningMs } from "../lua/running-time.ts";
import { prefixOf, SHARD_TAG } from "../pubsub/channels.ts";
import type { ChannelKind } from "../pubsub/envelope.ts";
import { errorReply, failsOneCommand } from "../resp/errors.ts";
import type { Args } from "../resp/parser.ts";
import { fail, type Protocol, type Reply, toBytes } from "../resp/reply.ts";
import type { InScript, NamedCommand, NodeSession } from "../session/client.ts";
import { takeAllowanceMs } from "./allowance.ts";

/** What delivering a message will cost. It counts toward the time budget. */
const MS_PER_MESSAGE = 0.01;

/**
 * For each call, maps its SCAN cursors to the keys that other nodes have returned for them. An
 * invalid cursor maps to undefined.
 */
const CURSOR_ANSWERS = new WeakMap<RedisCall, Map<number, string | undefined>>();
/**
 * How long to wait for other nodes to look up a cursor. Requests queue behind the script, so an
 * invalid cursor must not wait long for a frozen node.
 */
const CURSOR_ANSWER_MS = 1_000;

export type InterpreterParts = Pick<NodeSession, "server">;

export interface ScriptRun {
  readonly call: RedisCall;
  /** Whether both the call and its function may write. */
  readonly writes: boolean;
  readonly view: View;
  readonly script: Script;
  readonly deadlineMs: number;
}

export class ScriptSession implements InScript, ScriptHost {
  readonly server: NodeSession["server"];
  readonly token: Grant | undefined;
  readonly scriptKeys: readonly string[];
  readonly view: View;
  protocol: Protocol = 2;
  database: number;
  isListing = false;
  /** Alternating channels and messages, to be published after the commit. */
  messages: string[] | undefined;
  /** The time that the script has earned beyond its deadline. */
  allowanceMs = 0;
  readonly #run: ScriptRun;
  #loggedLines = 0;
  /**
   * The latest error reply of a command. The statistics count it later, because an error that ends
   * the script is counted as the script's reply.
   */
  #error = "";

  constructor(run: ScriptRun, parts: InterpreterParts) {
    this.#run = run;
    this.server = parts.server;
    this.view = run.view;
    this.token = run.call.grant;
    this.scriptKeys = run.call.keys;
    this.database = run.call.database;
  }

  call(args: string[], protocol: Protocol): string {
    this.protocol = protocol;
    let reply: Reply;
    try {
      const command = this.#admit(args);
      // A command in a script may read more than a client's command may, because its reply is not
      // buffered for the client. Only the script's own reply is buffered.
      const { readBytesMax } = this.server.scripts;
      reply = this.view.forScript(() => this.#execute(command, args), readBytesMax);
    } catch (error) {
      if (!failsOneCommand(error)) throw error;
      reply = errorReply(error);
    }
    if (this.view.work.writtenBytes > SMALL_BYTES) this.#checkWrites();
    const bytes = toBytes(reply);
    if (bytes.startsWith("-")) {
      this.server.counts.addReply(this.#error);
      this.#error = bytes;
    }
    return bytes;
  }

  /** Runs a listing of MULTI. Unlike with `call`, the reply goes to the client as it is. */
  list(args: string[], protocol: Protocol): string {
    this.protocol = protocol;
    this.isListing = true;
    try {
      return toBytes(this.#execute(this.#admit(args), args));
    } catch (error) {
      if (!failsOneCommand(error)) throw error;
      return toBytes(errorReply(error));
    }
  }

  /**
   * Counts the last command error, unless the script failed with it. In that case, the client's
   * node counts it as the script's reply.
   */
  ended(reply: string): void {
    if (this.#error === "") return;
    const isUncaught = reply.startsWith(`${this.#error.trimEnd()} script: `);
    if (!isUncaught) this.server.counts.addReply(this.#error);
  }

  permits(args: string[]): boolean | undefined {
    const { token } = this;
    const command = this.#find(args);
    if (command === "unknown") return undefined;
    if (token === undefined) return true;
    if (token.acl) return denialOf(token, lookUp(args) as NamedCommand, args) === undefined;
    if (command === "arity") return false;
    if (command.needs === "nothing") return true;
    if (command.needs === "admin" && token.prefix !== "") return false;
    const names = publishes(command) ? args.slice(1, 2) : keyArguments(command, args);
    const prefix = prefixOf(token);
    return includesRole(token.role, command.needs) && names.every((one) => one.startsWith(prefix));
  }

  log(level: number, text: string): void {
    this.server.scripts.log({ sha: this.#run.script.sha, level, text }, ++this.#loggedLines);
  }

  publish(channel: string, message: string, kind: ChannelKind): number {
    this.messages ??= [];
    if (kind === "shard") this.messages.push(SHARD_TAG);
    this.messages.push(channel, message);
    this.view.work.writtenBytes += channel.length + message.length + MESSAGE_BYTES;
    const deliveryMs = (this.messages.length / 2) * MS_PER_MESSAGE;
    // With few messages, skip the check, so that a stall of the process does not fail the script.
    if (deliveryMs > 1) this.checkTime(deliveryMs);
    return this.server.channels.countSubscribers(channel, kind);
  }

  /**
   * Returns the key of a SCAN cursor. A script can't wait for another node, so for an unknown
   * cursor this asks the other nodes, and the script runs again after their answer.
   */
  keyOfCursor(cursor: number): string | null {
    const { cursors } = this.server;
    const prefix = this.token?.prefix;
    if (cursors.knows(cursor, prefix)) return cursors.keyOf(cursor, prefix);
    const answers = CURSOR_ANSWERS.getOrInsert(this.#run.call, new Map());
    if (!answers.has(cursor)) {
      this.view.fetching ??= cursors
        .askOthers(cursor, prefix, CURSOR_ANSWER_MS)
        .then((key) => void answers.set(cursor, key));
    }
    return answers.get(cursor) ?? cursors.refuse(cursor);
  }

  extend(lateMs: number): number {
    const ms = takeAllowanceMs(this.view, this.server.scripts.parts.scriptTimeoutMs, lateMs);
    this.allowanceMs += ms;
    return this.allowanceMs;
  }

  checkTime(reservedMs = 0): void {
    const overMs = runningMs() + reservedMs - this.#run.deadlineMs;
    const lateMs = overMs - this.allowanceMs;
    if (lateMs > 0 && overMs > this.extend(lateMs)) throw new BudgetExceeded("time");
  }

  #checkWrites(): void {
    const { work } = this.view;
    if (work.writtenBytes > this.server.scripts.parts.scriptMemoryBytes) {
      throw new BudgetExceeded("memory");
    }
    work.checkMemory();
  }

  #find(args: Args): ReturnType<typeof findCommand> {
    return this.server.isDisabled?.(args) ? "unknown" : findCommand(args);
  }

  #admit(args: Args): NamedCommand {
    const command = this.#find(args);
    if (command === "unknown") fail("Unknown Redis command called from script");
    if (command === "arity") {
      fail("Wrong number of args calling Redis command from script");
    }
    if (!runsInScripts(command)) {
      fail("This Redis command is not allowed from script");
    }
    const { token } = this;
    const denial = token && denialOf(token, command, args);
    if (denial !== undefined) fail(`ACL failure in script: ${denial}`);
    if (token && !token.acl) checkCommand(token, command);
    if (command.needs === "write" && !this.#run.writes) {
      fail("Write commands are not allowed from read-only scripts.");
    }
    return command;
  }

  #execute(command: NamedCommand, args: Args): Reply {
    if (command.needs === "write" && !publishes(command)) this.view.hasWriteCommand = true;
    if (command.removes) this.view.work.startRemoval();
    this.view.checked.clear();
    switch (command.kind) {
      case "view": {
        for (const key of keysUsedBy(command, args, this)) this.#use(key, command);
        return command.evaluate(args, this, this.view);
      }
      case "plan": {
        const plan = command.plan(args, this);
        for (const { key } of plan.operations) this.#use(key, command);
        return plan.reply(runOperations(plan.operations, this.view), this);
      }
      case "node":
        return command.inScript?.(args, this) ?? "";
      case "script":
        return "";
    }
  }

  #use(key: string, { needs }: NamedCommand): void {
    reach(key, this, this.view);
    if (needs === "read") this.view.track(key);
    if (needs === "write") this.view.deleteIfExpired(key);
  }
}

function publishes(command: NamedCommand): boolean {
  return command.kind === "node" && command.publishes === true;
}

/** A script's writes are checked against the limits only once they exceed this size. */
const SMALL_BYTES = 4 * 1024;
const MESSAGE_BYTES = 64;
