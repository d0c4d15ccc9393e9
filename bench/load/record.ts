/**
 * Records one row per request, in start order. Nothing is sampled or bucketed, so percentiles are
 * exact; a few million rows still need less memory than the nodes under test.
 */
import { type Failure, NO_FAILURES, type RequestResult } from "./protocol.ts";

export interface LoadRecord {
  readonly requests: number;
  /** From sending to the response or failure. */
  readonly latencyMs: Float64Array;
  /** The response status; 0 if the request failed. */
  readonly status: Uint16Array;
  /** Empty unless bodies are kept. */
  readonly bodies: readonly string[];
  readonly failures: Readonly<Record<Failure, number>>;
  /** The first error response. */
  readonly errorText: string | undefined;
  /** From the start of the first request to the end of the last. */
  readonly durationMs: number;
  /** User and system time of this process during the load. */
  readonly cpuSeconds: number;
}

const ROWS_FIRST = 1024;
const ERROR_TEXT_MAX = 300;

export class LoadRecorder {
  #latencyMs = new Float64Array(ROWS_FIRST);
  #status = new Uint16Array(ROWS_FIRST);
  readonly #bodies: string[] = [];
  readonly #failures: Record<Failure, number> = { ...NO_FAILURES };
  #errorText: string | undefined;
  readonly #startedAt = performance.now();
  readonly #cpuAtStart = process.cpuUsage();
  #endedAt = this.#startedAt;
  #started = 0;
  #completed = 0;
  readonly #keepBodies: boolean;

  constructor(options: { keepBodies: boolean }) {
    this.#keepBodies = options.keepBodies;
  }

  get started(): number {
    return this.#started;
  }

  get completed(): number {
    return this.#completed;
  }

  /** Allocates the row for the next request. */
  start(): number {
    const row = this.#started;
    this.#started += 1;
    if (row === this.#status.length) this.#grow();
    return row;
  }

  /** Fills in a row and returns the current time, as `performance.now()`. */
  complete(row: number, sentAt: number, result: RequestResult): number {
    const now = performance.now();
    this.#latencyMs[row] = now - sentAt;
    this.#status[row] = result.failure === undefined ? result.status : 0;
    if (this.#keepBodies) this.#bodies[row] = result.body;
    if (result.failure !== undefined) this.#fail(result.failure, result);
    this.#completed += 1;
    this.#endedAt = now;
    return now;
  }

  /** Every started request must have completed. */
  finish(): LoadRecord {
    const { user, system } = process.cpuUsage(this.#cpuAtStart);
    return {
      requests: this.#started,
      latencyMs: this.#latencyMs.slice(0, this.#started),
      status: this.#status.slice(0, this.#started),
      bodies: this.#bodies,
      failures: this.#failures,
      errorText: this.#errorText,
      durationMs: this.#endedAt - this.#startedAt,
      cpuSeconds: (user + system) / 1e6,
    };
  }

  #fail(failure: Failure, { status, body }: RequestResult): void {
    this.#failures[failure] += 1;
    if (this.#errorText !== undefined || (status === 0 && body === "")) return;
    const text = body.length > ERROR_TEXT_MAX ? `${body.slice(0, ERROR_TEXT_MAX)} …` : body;
    this.#errorText = status === 0 ? text : `${status} ${text}`.trim();
  }

  #grow(): void {
    const rows = this.#status.length * 2;
    this.#latencyMs = grown(this.#latencyMs, new Float64Array(rows));
    this.#status = grown(this.#status, new Uint16Array(rows));
  }
}

function grown<Column extends Float64Array | Uint16Array>(from: Column, to: Column): Column {
  to.set(from);
  return to;
}
