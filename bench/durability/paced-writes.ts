/**
 * Writes distinct keys at a fixed rate and records their outcomes. It sends small bursts and sleeps
 * in between, because latency does not matter here and several loads run at once.
 */
import { Client } from "../load/client.ts";
import { openAll, startSweep } from "../load/load.ts";
import type { RequestResult } from "../load/protocol.ts";
import { toRequest } from "../load/request.ts";

const BURST_EVERY_MS = 2;

/** The numbers of the writes with each outcome; see `keyFor` and `valueFor`. */
export interface WriteOutcomes {
  readonly acknowledged: readonly number[];
  readonly refused: readonly number[];
  /** There was no response, or the response reported an unknown outcome. */
  readonly indeterminate: readonly number[];
}

export interface PacedWrites {
  /** Stops sending, and resolves when every write in flight has an outcome. */
  end(): Promise<WriteOutcomes>;
}

export function keyFor(write: number): string {
  return `write-${write}`;
}

export function valueFor(write: number): string {
  return `value of ${write}`;
}

/** `connections` must be at least the rate times the latency. */
export async function startPacedWrites(
  leader: string,
  { writesPerSecond, connections }: { writesPerSecond: number; connections: number },
): Promise<PacedWrites> {
  const options = { keepBodies: true, followLeader: false };
  const clients = Array.from({ length: connections }, () => new Client(leader, options));
  await openAll(clients);
  const sweep = startSweep(clients, () => {});
  const outcomes = { acknowledged: [], refused: [], indeterminate: [] } as {
    [Outcome in keyof WriteOutcomes]: number[];
  };
  const idle = [...clients];
  const writes: Promise<void>[] = [];
  const write = async (client: Client, number: number) => {
    const json = JSON.stringify({ value: valueFor(number) });
    const path = `/kv/${keyFor(number)}`;
    const outcome = await client.send(toRequest({ method: "PUT", path, host: client.host, json }));
    outcomes[classify(outcome)].push(number);
    idle.push(client);
  };
  const startedAtMs = performance.now();
  const timer = setInterval(() => {
    const due = Math.floor(((performance.now() - startedAtMs) * writesPerSecond) / 1000);
    while (writes.length < due) {
      const client = idle.pop();
      if (client === undefined) return;
      writes.push(write(client, writes.length));
    }
  }, BURST_EVERY_MS);
  return {
    async end() {
      clearInterval(timer);
      await Promise.all(writes);
      sweep.stop();
      for (const client of clients) client.close();
      return outcomes;
    },
  };
}

function classify({ status, body }: RequestResult): keyof WriteOutcomes {
  if (status === 200) return "acknowledged";
  return body.includes('"outcome":"refused"') ? "refused" : "indeterminate";
}
