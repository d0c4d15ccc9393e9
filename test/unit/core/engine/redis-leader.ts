/** Leaders that run real Redis commands, scripts and functions, and commit on request. */
import { silentLogger } from "#base/logging/log.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import { commandOf } from "#server/redis/commands/table/table.ts";
import { callOf } from "#server/redis/commands/toolkit/plans.ts";
import { callOfStep } from "#server/redis/functions/libraries.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import { Scripts, type ScriptsParts } from "#server/redis/scripts/scripts.ts";
import type { Server } from "#server/redis/session/client.ts";
import { Counts } from "#server/redis/session/counts.ts";
import { Cursors } from "#server/redis/session/cursors.ts";
import { ManualLeader } from "./manual-leader.ts";

/** What the leaders of one node share. A key's partition is its first digit. */
export function redisServer(): Server {
  const scripts = new Scripts({
    scriptTimeoutMs: 60_000,
    scriptMemoryBytes: 2 ** 20 * 16,
    maxMemoryBytes: 2 ** 30,
    maxValueBytes: 2 ** 20,
    peers: { serve() {}, broadcast() {} },
    clock: { scheduler: { charge() {} } },
    logger: silentLogger,
  } as unknown as ScriptsParts);
  const service = { partitioned: { partitionOf: (key: string) => Number(key[0]) } };
  const cursors = new Cursors();
  return { scripts, cursors, service, counts: new Counts(), maxValueBytes: 2 ** 20 } as Server;
}

export class RedisLeader extends ManualLeader {
  readonly #server: Server;

  constructor(server = redisServer(), partition?: number) {
    const { run, ended } = createInterpreter({ server });
    super(undefined, { run, ended } as Interpreter);
    Object.assign(this, { partition });
    this.#server = server;
  }

  /** Sends the commands as one transaction. Resolves to the last one's reply, or to an outcome. */
  ask(...lines: (string | string[])[]): Promise<string> {
    const operations = lines.flatMap((line) => operationsOf(line, this.#server));
    return Promise.try(() => this.redis(...operations)).then(
      ({ results }) => results.at(-1)?.value ?? "",
      (error) => String(error.outcome),
    );
  }

  run(...lines: (string | string[])[]): Promise<string> {
    return this.finish(this.ask(...lines));
  }

  load(source: string): Promise<unknown> {
    return this.finish(this.redis(callOfStep("decide", ["load", source])));
  }
}

export function operationsOf(
  line: string | string[],
  server: Server,
  database = 0,
): readonly Operation[] {
  const args = typeof line === "string" ? line.split(" ") : line;
  const command = commandOf(args);
  const session = { server, protocol: 2, database, token: undefined } as const;
  if (command.kind === "node") throw new Error(`${args[0]} does not run at a leader`);
  if (command.kind === "view") return [callOf(command, args, session)];
  return command.plan(args, session).operations;
}

export const PENDING = "pending";

export function stateOf(reply: Promise<unknown>): Promise<unknown> {
  return Promise.race([reply, new Promise((resolve) => setImmediate(resolve, PENDING))]);
}
