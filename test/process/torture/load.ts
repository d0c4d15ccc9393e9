/** The clients of one round. Every response is recorded in the ledger and the statistics. */
import { type Random, randomBelow } from "#base/random.ts";
import type { Operation } from "#tools/lab/linearizability/history.ts";
import { type Answered, startRecording } from "../../linearizability/recorder.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import type { Counts } from "./counts.ts";
import type { Ledger } from "./ledger.ts";

const CLIENTS = 8;
const KEYS = 10;
/** Longer than the nodes' own REPLICATION_TIMEOUT. */
const TIMEOUT_MS = 1_000;

/** Decides which node each client sends its requests to. */
export interface Route {
  /** Returns the URL for this client's next request. */
  targetOf(client: number): string;
  /** Handles a response; resolves when the client may send its next request. */
  answered(answered: Answered): Promise<void>;
}

export interface LoadOptions {
  /** The key prefix, which gives each round its own keys. */
  readonly label: string;
  readonly route: Route;
  readonly random: Random;
  readonly ledger: Ledger;
  readonly tally: Counts;
  /** The number of keys; 10 by default. */
  readonly keys?: number;
  /** The request timeout in ms; 1 s by default. */
  readonly timeoutMs?: number;
}

export class Load {
  readonly keys: readonly string[];
  /** A message for each response that should never occur. */
  readonly faults: string[] = [];
  readonly #recording: ReturnType<typeof startRecording>;
  /** The keys for which `writeAllKeys` still waits. */
  #unwritten = new Set<string>();
  #acknowledged = 0;
  #confirmedReads = 0;

  constructor({ label, route, random, ledger, tally, ...options }: LoadOptions) {
    const { keys = KEYS, timeoutMs = TIMEOUT_MS } = options;
    this.keys = Array.from({ length: keys }, (_, index) => `${label}-${index}`);
    this.#recording = startRecording({
      targetOf: (_, client) => route.targetOf(client),
      clients: CLIENTS,
      operations: Number.MAX_SAFE_INTEGER,
      keys: this.keys,
      // At a low rate, random choice alone may never try some key.
      dueKeysOf: (client) => (client % 2 === 0 ? [...this.#unwritten] : []),
      random,
      timeoutMs,
      label,
      answered: (answered) => {
        const { operation, status, body } = answered;
        ledger.note(operation, body);
        tally.count(operation);
        if (operation.outcome === "ok") this.#count(operation);
        if (body.includes('"storage_failed"')) tally.refusedByFullDisks += 1;
        if (status >= 500 && status !== 503 && status !== 504) {
          this.faults.push(`${operation.kind} of ${operation.key} returned ${status}: ${body}`);
        }
        return route.answered(answered);
      },
    });
  }

  /** Waits until this many more writes are acknowledged and as many reads have succeeded. */
  async progress(operations: number, timeoutMs: number): Promise<void> {
    const writes = this.#acknowledged + operations;
    const reads = this.#confirmedReads + operations;
    const what = `${operations} more acknowledged writes and as many reads`;
    await waitUntil(() => this.#acknowledged >= writes && this.#confirmedReads >= reads, {
      what,
      timeoutMs,
      intervalMs: 5,
    });
  }

  /** Waits until every key has been written or deleted again. */
  async writeAllKeys(timeoutMs: number): Promise<void> {
    this.#unwritten = new Set(this.keys);
    await waitUntil(() => this.#unwritten.size === 0, {
      what: "a write of every key",
      timeoutMs,
      intervalMs: 5,
    }).catch((error: Error) => {
      throw new Error(`${error.message} (not written: ${[...this.#unwritten].join(", ")})`);
    });
  }

  /** Stops the clients and returns all their operations. */
  stop(): Promise<readonly Operation[]> {
    this.#recording.stop();
    return this.#recording.history;
  }

  #count({ kind, key }: Operation): void {
    if (kind === "read") this.#confirmedReads += 1;
    else {
      this.#acknowledged += 1;
      this.#unwritten.delete(key);
    }
  }
}

/** Whether the node served the request. */
export function isServed({ status }: Answered): boolean {
  return status === 200 || status === 404;
}

/** The pause between a client's operations limits the load. It is longer after a failure. */
export function pauseAfter(answered: Answered): Promise<void> {
  return Bun.sleep(isServed(answered) ? 4 : 25);
}

/** Sleeps for a random time of up to `msMax`, to vary the timing of the next step. */
export async function randomSleep(random: Random, msMax: number): Promise<void> {
  await Bun.sleep(randomBelow(random, msMax + 1));
}
