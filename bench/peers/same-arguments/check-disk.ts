/** A program that synced in a way that the slow disk misses would win unfairly. */
import { Redis } from "ioredis";
import { median, min, sum } from "simple-statistics";
import { BenchError } from "../../runner/bench-error.ts";
import type { Session } from "../../runner/session.ts";
import type { Cell } from "../../runner/tables.ts";
import type { SlowDisk } from "../../systems/slow-disk.ts";
import { SYNC_DELAY_MS } from "./plan.ts";
import { type Program, type Server, settle, startServer } from "./server.ts";

/** With `everysec`, each confirmation can take a second. */
const WRITES = { always: 50, everysec: 2 };
const TIMEOUT_MS = 20_000;

/** Throws BenchError unless every write that a program calls durable has waited for the disk. */
export async function checkSlowDisk(session: Session, programs: readonly Program[]): Promise<void> {
  const rows: Cell[][] = [];
  for (const program of programs) {
    for (const [policy, writes] of Object.entries(WRITES)) {
      const args = ["--appendonly", "yes", "--appendfsync", policy];
      await using server = await startServer(session, program, {
        configuration: "appendonly",
        disk: "slow",
        args,
      });
      await settle([server]);
      const delayed = () => Object.values((server.slowDisk as SlowDisk).delayed());
      const before = delayed();
      const timesMs = await timeDurableWrites(server, writes);
      const calls = delayed().map((total, kind) => total - (before[kind] ?? 0));
      if (sum(calls) < writes || min(timesMs) < SYNC_DELAY_MS) {
        throw new BenchError(
          `The slow disk misses syncs of ${program.system} with appendfsync ${policy}; ` +
            "--disks fast leaves it out.",
        );
      }
      rows.push([program.system, policy, writes, median(timesMs).toFixed(1), ...calls]);
    }
  }
  session.results.tables.push({
    title: "The check of the slow disk: SET with WAITAOF, and the calls that were delayed",
    head: [
      "system",
      "appendfsync",
      "writes",
      "median ms",
      "main thread's syncs",
      "other syncs",
      "O_DSYNC writes",
    ],
    rows,
  });
}

async function timeDurableWrites({ system, target }: Server, writes: number): Promise<number[]> {
  const client = new Redis({
    host: target.hostname,
    port: target.port,
    retryStrategy: null,
    commandTimeout: TIMEOUT_MS,
  }).on("error", () => {});
  const timesMs: number[] = [];
  try {
    while (timesMs.length < writes) {
      const startedAtMs = performance.now();
      await Promise.all([client.set("durable", timesMs.length), client.call("WAITAOF", 1, 0, 0)]);
      timesMs.push(performance.now() - startedAtMs);
    }
    return timesMs;
  } catch (error) {
    throw new BenchError(`${system} did not confirm a write on the slow disk: ${error}`);
  } finally {
    client.disconnect();
  }
}
