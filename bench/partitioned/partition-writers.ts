/**
 * One client per partition, which writes new keys with a short pause and logs each acknowledgment.
 * After a failure, the client switches to the next worker.
 */
import { sum } from "simple-statistics";
import { partitionOf } from "#core/contracts/protocol/placement.ts";
import { Client } from "../load/client.ts";
import { startSweep } from "../load/load.ts";
import { toRequest } from "../load/request.ts";

const OK = 200;
/** Longer than a request's deadline, after which a worker reports that there is no primary. */
const CLIENT = { timeoutMs: 10_000, followLeader: false };
const VALUE_BYTES = 100;

export interface PartitionWritersOptions {
  readonly addresses: readonly string[];
  readonly partitions: number;
  readonly pauseMs: number;
  /** The key prefix. Use a new one for each run against the same cluster. */
  readonly prefix: string;
}

export interface PartitionLog {
  readonly partition: number;
  readonly keys: string[];
  /** When each key was acknowledged, as `performance.now()`. */
  readonly atMs: number[];
  readonly latencyMs: number[];
  failures: number;
}

export function unacknowledgedIn(logs: readonly PartitionLog[]): number {
  return sum(logs.map(({ failures }) => failures));
}

export function valueFor(key: string): string {
  return `value of ${key} `.padEnd(VALUE_BYTES, "x");
}

export interface PartitionWriters {
  /** One log per partition, which grows while the load runs. */
  readonly logs: readonly PartitionLog[];
  /** Stops sending, and resolves when every write in flight has an outcome. */
  end(): Promise<readonly PartitionLog[]>;
}

export function startPartitionWriters(options: PartitionWritersOptions): PartitionWriters {
  const { addresses, partitions, pauseMs, prefix } = options;
  const keys = new KeySource(prefix, partitions);
  const clients: Client[] = [];
  let ending = false;
  const writeTo = async (log: PartitionLog) => {
    const workers = addresses.map((address) => new Client(address, CLIENT));
    clients.push(...workers);
    let place = log.partition;
    while (!ending) {
      const worker = workers[place % workers.length] as Client;
      const key = keys.next(log.partition);
      const json = JSON.stringify({ value: valueFor(key) });
      const sentAtMs = performance.now();
      const { status, atMs } = await worker.send(
        toRequest({ method: "PUT", path: `/kv/${key}`, host: worker.host, json }),
      );
      if (status === OK) {
        log.keys.push(key);
        log.atMs.push(atMs);
        log.latencyMs.push(atMs - sentAtMs);
      } else {
        log.failures += 1;
        place += 1;
      }
      if (!ending) await Bun.sleep(pauseMs);
    }
  };
  const logs = Array.from({ length: partitions }, (_, partition): PartitionLog => {
    return { partition, keys: [], atMs: [], latencyMs: [], failures: 0 };
  });
  const writing = Promise.all(logs.map(writeTo));
  const sweep = startSweep(clients, () => {});
  return {
    logs,
    async end() {
      ending = true;
      await writing;
      sweep.stop();
      for (const client of clients) client.close();
      return logs;
    },
  };
}

/** Generates keys for a given partition, and never the same key twice. */
export class KeySource {
  readonly #prefix: string;
  readonly #unused: string[][];
  #made = 0;

  constructor(prefix: string, partitions: number) {
    this.#prefix = prefix;
    this.#unused = Array.from({ length: partitions }, () => []);
  }

  next(partition: number): string {
    for (;;) {
      const key = this.#unused[partition]?.pop();
      if (key !== undefined) return key;
      const made = `${this.#prefix}-${this.#made}`;
      this.#made += 1;
      this.#unused[partitionOf(made, this.#unused.length)]?.push(made);
    }
  }
}
