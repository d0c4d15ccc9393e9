/** A group or a single node in virtual time that runs Redis commands and flushes. */
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { FLUSH_OPTIONS } from "#server/redis/commands/keys/flush-call.ts";
import { callBy } from "#server/redis/commands/toolkit/plans.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import type { MemoryClusterOptions } from "../../../support/in-process/memory-cluster.ts";
import { Changing } from "../replication/changing-cluster.ts";
import { operationsOf, redisServer } from "./redis-leader.ts";

const server = redisServer();

export class FlushingGroup extends Changing {
  /** The database of later commands. */
  database = 0;

  constructor(options: MemoryClusterOptions, settings: Partial<NodeSettings> = {}) {
    super(options);
    for (const member of this.all) {
      member.interpreter = { run: createInterpreter({ server }).run };
      Object.assign(member.settings, settings);
    }
  }

  get replica() {
    return this.leading.node.group.replica;
  }

  /** Resolves to the reply of a command that runs at the leader. */
  ask(line: string | string[]): Promise<string | undefined> {
    return this.#run(this.operationsOf(line));
  }

  operationsOf(line: string | string[]): readonly Operation[] {
    return operationsOf(line, server, this.database);
  }

  /** Unlike `ask`, this does not advance the clock until the reply has come. */
  async send(operations: readonly Operation[]): Promise<string | undefined> {
    const transaction = { conditions: [], operations, unversioned: true };
    return (await this.leading.service.execute(transaction)).results[0]?.value;
  }

  /** Stores the keys `old:0` and up, in batches of 100. */
  async fill(count: number): Promise<void> {
    for (let from = 0; from < count; from += 100) {
      const pairs = Array.from({ length: 100 }, (_, at) => [`old:${from + at}`, "1"]);
      await this.ask(["MSET", ...pairs.flat()]);
    }
  }

  flush(options?: Parameters<FlushingGroup["flushCall"]>[0]) {
    return this.#run(this.flushCall(options));
  }

  /** The operations that write a flush entry. */
  flushCall({ name = "FLUSHDB", prefix = "" } = {}): Operation[] {
    const token = { name: "app", role: "write", prefix } as const;
    const call = { keys: [], args: [name, FLUSH_OPTIONS.mayHide, "0", "0"], writes: true };
    return [callBy({ ...this.#session(), token }, call)];
  }

  poll() {
    const call = { keys: [], args: ["FLUSHDB", FLUSH_OPTIONS.poll], writes: false };
    return this.#run([callBy(this.#session(), call)]);
  }

  /** The keys of database 0 that this member lists. */
  keysAt({ service } = this.leading): string[] {
    return [...service.entries()].flatMap((entry) => entry?.key ?? []);
  }

  async untilFlushEnds(): Promise<void> {
    const running = this.all.filter((member) => member.running);
    await this.untilHolds(() => running.every(({ node }) => !node.group.replica.flushes));
  }

  #session() {
    return { server, protocol: 2, database: this.database, token: undefined } as const;
  }

  #run(operations: readonly Operation[]) {
    return this.outcome(this.send(operations));
  }
}
