/** Converts an HTTP request and its response into an operation of a history. */
import type { Operation, OperationOutcome } from "./history.ts";

/** The request that a client is about to send. */
export type Question = Pick<Operation, "client" | "node" | "key" | "kind" | "value">;

export interface Answer {
  /** 0 if there was no response. */
  readonly status: number;
  /** Empty if there was no response. */
  readonly body: string;
  /** Whether connecting failed, so that nothing was sent. */
  readonly neverSent: boolean;
}

/** Builds the operation. Both times are in milliseconds on the same clock. */
export function toOperation(
  question: Question,
  answer: Answer,
  [invokedAtMs, answeredAtMs]: readonly [number, number],
): Operation {
  const outcome = outcomeOf(question.kind, answer);
  const returnedAtMs = answer.status === 0 ? undefined : answeredAtMs;
  const operation = { ...question, invokedAtMs, returnedAtMs, outcome };
  if (answer.status !== 200) return operation;
  const { existed, value } = JSON.parse(answer.body) as { existed?: unknown; value?: unknown };
  if (question.kind === "read") return { ...operation, value: JSON.stringify(value) };
  // A delete that found nothing wrote nothing, so it is equivalent to a read.
  const foundNothing = question.kind === "delete" && existed === false;
  return foundNothing ? { ...operation, kind: "read" } : operation;
}

/** Any response without a definite outcome, including a 500, counts as unknown. */
function outcomeOf(kind: Operation["kind"], { status, neverSent }: Answer): OperationOutcome {
  if (status === 200 || (kind === "read" && status === 404)) return "ok";
  if (neverSent) return "refused";
  return status === 503 || status === 507 || (status >= 400 && status < 500)
    ? "refused"
    : "unknown";
}
