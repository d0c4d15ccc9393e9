/** Times one connection's commands, one at a time, for the slow log, the statistics and top. */

import { timedKeys } from "#core/contracts/requests/slow-log.ts";
import { lookUp } from "../commands/table/table.ts";
import { toKey } from "../commands/toolkit/arguments.ts";
import { keysOf, type Part } from "../commands/toolkit/plans.ts";
import { sample } from "../commands/toolkit/sample.ts";
import type { Args } from "../resp/parser.ts";
import type { Reply } from "../resp/reply.ts";
import type { Client, NamedCommand } from "../session/client.ts";
import { errorCodeOf } from "../session/counts.ts";
import { report } from "../session/monitor.ts";
import { Pipeline } from "./pipeline.ts";

export class CommandTimer {
  readonly #client: Client;
  /** The command in progress. The reference is dropped at its end, because it may be large. */
  #args: Args | Error | undefined;
  /** Replaces `#args` once the command has blocked. */
  #blocked: Args | undefined;
  #startedAtMs = 0;
  #pipeline: Pipeline | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Called before each dispatch. A command is dispatched again after a read barrier. */
  start(args: Args | Error, nowMs: number): void {
    if (this.#args === undefined) this.#startedAtMs = nowMs;
    else this.#client.keyspace.timing.stop(nowMs);
    this.#args = args;
    this.#client.activeAtMs = nowMs;
  }

  /** Called if the command runs as this plan, which may include the commands that follow it. */
  planned(plan: Part): void {
    this.#pipeline = plan instanceof Pipeline ? plan : undefined;
  }

  /** Stops timing the command in progress because it blocks, which makes its time meaningless. */
  discard(): void {
    this.#report(0);
    this.#blocked = this.#args as Args;
    this.#args = undefined;
  }

  /** Records a finished command. For a command that has blocked, only an error reply is counted. */
  end(reply: Reply, nowMs: number): void {
    const args = this.#args;
    const { server, keyspace, command, started } = this.#client;
    if (this.#pipeline === undefined) {
      const named = command ?? (Array.isArray(args) ? lookUp(args) : undefined);
      server.counts.addReply(reply, named?.typed, started);
    }
    if (server.counts.sampler.isOn) this.#sample(reply, nowMs);
    if (args === undefined) {
      this.#blocked = undefined;
      return;
    }
    const totalMs = nowMs - this.#startedAtMs;
    if (totalMs >= server.slowLog.thresholdMs && !(args instanceof Error)) {
      const isExpected = command?.kind === "node" && command.slowOnPurpose;
      if (command !== undefined && !isExpected) this.#add(command, args, reply, totalMs);
    }
    this.#report(totalMs);
    keyspace.timing.reset();
    this.#args = undefined;
    this.#pipeline = undefined;
  }

  #report(ms: number): void {
    const { command, started } = this.#client;
    if (this.#pipeline !== undefined) this.#pipeline.report(ms);
    else if (started) report(command as NamedCommand, this.#args as Args, this.#client, ms);
  }

  #sample(reply: Reply, nowMs: number): void {
    const client = this.#client;
    const { command, started, innerReplyBytes } = client;
    const args = (this.#args ?? this.#blocked) as Args;
    const ms = this.#args === undefined ? 0 : nowMs - this.#startedAtMs;
    client.innerReplyBytes = 0;
    if (this.#pipeline !== undefined) this.#pipeline.sample(ms);
    else if (started && command !== undefined) {
      const replyBytes = Math.max(0, Buffer.byteLength(reply) - innerReplyBytes);
      sample(client, { command, args, replyBytes, ms });
    }
  }

  #add(command: NamedCommand, args: Args, reply: Reply, totalMs: number): void {
    const { server, keyspace, address, labels, token } = this.#client;
    const { timing } = keyspace;
    server.slowLog.add(
      {
        protocol: "redis",
        operation: this.#pipeline ? "PIPELINE" : command.typed,
        keys: timedKeys(timing) ?? keysOf(command, args).map((arg) => toKey(arg, this.#client)),
        client: address,
        clientName: labels.name || (token?.name ?? ""),
        outcome: errorCodeOf(this.#pipeline?.failure ?? reply) ?? "ok",
      },
      totalMs,
      timing,
    );
  }
}
