/**
 * The clients' requests and their outcomes, which form the history for the linearizability checker.
 * Values are unique, so each value identifies the operation that wrote it.
 */
import type { Version } from "#core/entries/formats/version.ts";
import type { Operation, OperationOutcome } from "#tools/lab/linearizability/history.ts";

export interface LoggedOperation {
  readonly id: number;
  readonly client: number;
  readonly key: string;
  readonly kind: Operation["kind"];
  /** The value that was written or read. */
  value: string | undefined;
  readonly invokedAtMs: number;
  returnedAtMs: number | undefined;
  /** Undefined while the operation is in flight. */
  outcome: OperationOutcome | undefined;
  /** The version assigned by the leader that accepted it, as first observed on any node. */
  version: Version | undefined;
}

export class OperationLog {
  readonly #nowMs: () => number;
  readonly operations: LoggedOperation[] = [];
  readonly #writers = new Map<string, LoggedOperation>();
  #stamps = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Records a request. A write is assigned a unique value of at least `length` characters. */
  invoked(request: {
    readonly client: number;
    readonly key: string;
    readonly kind: Operation["kind"];
    readonly length: number;
  }): LoggedOperation {
    const { client, key, kind, length } = request;
    const id = this.operations.length;
    const value = kind === "write" ? JSON.stringify(`w${id}`.padEnd(length, ".")) : undefined;
    const operation: LoggedOperation = {
      id,
      client,
      key,
      kind,
      value,
      invokedAtMs: this.#stamp(),
      returnedAtMs: undefined,
      outcome: undefined,
      version: undefined,
    };
    this.operations.push(operation);
    if (value !== undefined) {
      this.#writers.set(value, operation);
    }
    return operation;
  }

  /** Records a response or a timeout. Only the first outcome counts. */
  returned(operation: LoggedOperation, outcome: OperationOutcome, value?: string): void {
    if (operation.outcome === undefined) {
      operation.outcome = outcome;
      operation.returnedAtMs = this.#stamp();
      if (operation.kind === "read") {
        operation.value = value;
      }
    }
  }

  /** The operation that wrote this value, if any did. */
  writerOf(value: string): LoggedOperation | undefined {
    return this.#writers.get(value);
  }

  /** The history for the checker. Operations still in flight have an unknown outcome. */
  history(): Operation[] {
    return this.operations.map(
      ({ client, key, kind, value, invokedAtMs, returnedAtMs, outcome = "unknown" }) => {
        return { client, key, kind, value, invokedAtMs, returnedAtMs, outcome };
      },
    );
  }

  /** A strictly increasing timestamp, which orders events at the same virtual time. */
  #stamp(): number {
    this.#stamps += 1;
    return this.#nowMs() + this.#stamps * 1e-7;
  }
}

/** A value without its quotes and padding, such as `w12`. */
export function nameOf(value: string | undefined): string {
  return value === undefined ? "(absent)" : value.replace(/^"|\.*"$/g, "");
}
