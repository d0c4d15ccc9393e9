/**
 * Transaction requests and their responses. Each request is one step of a small model for the
 * checker in test/linearizability/steps.ts. The model has no versions: values are unique, so a
 * precondition on a version is equivalent to one on its value.
 */
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Model, Step } from "../../linearizability/steps.ts";

/** These keys are always written together. */
export const PAIR = ["ta", "tb"] as const;

/** A key and its value, which is undefined if the key is absent. */
export interface KeyValue {
  readonly key: string;
  readonly value: string | undefined;
}

export interface Request {
  readonly id: number;
  readonly client: number;
  /** The request applies only if the key has exactly this value. */
  readonly condition: KeyValue | undefined;
  readonly operations: readonly Operation[];
  readonly invokedAtMs: number;
  returnedAtMs: number | undefined;
  /** Undefined while the request is in flight. `failed` means that its precondition was false. */
  outcome: "ok" | "failed" | "refused" | "unknown" | undefined;
  /** The value of each operation's key after that operation. Undefined if none were returned. */
  results: readonly (string | undefined)[] | undefined;
  /** The actual value that was reported when the precondition failed. */
  found: string | undefined;
  /** When a watch first delivered a value that this request wrote. */
  shownAtMs: number | undefined;
}

/** The values of all keys. */
export type Values = Readonly<Record<string, string>>;

export type RequestStep = Step & { readonly request: Request };

/** Models a group as a single object that executes one request at a time. */
export const GROUP_MODEL: Model<Values, RequestStep> = {
  initial: {},
  step: (state, { request }) => after(state, request),
  textOf: (state) =>
    Object.keys(state)
      .sort()
      .map((key) => `${key}=${state[key]}`)
      .join(),
  nameOf: ({ request: { condition, operations } }) => JSON.stringify([condition, operations]),
};

function after(state: Values, request: Request): Values | undefined {
  const { condition, operations, outcome, results, found } = request;
  const holds = condition === undefined || state[condition.key] === condition.value;
  if (outcome === "failed") {
    return !holds && condition !== undefined && state[condition.key] === found ? state : undefined;
  }
  if (!holds) {
    // A request with an unknown outcome has no effect if its precondition is false.
    return outcome === "ok" ? undefined : state;
  }
  let current = state;
  for (const [index, operation] of operations.entries()) {
    current = applied(current, operation);
    if (results !== undefined && results[index] !== current[operation.key]) {
      return undefined;
    }
  }
  return current;
}

function applied(state: Values, operation: Operation): Values {
  const { key } = operation;
  switch (operation.do) {
    case "put":
      return { ...state, [key]: String(operation.value) };
    case "add":
      return { ...state, [key]: String(Number(state[key] ?? 0) + operation.by) };
    case "delete": {
      const { [key]: _, ...others } = state;
      return others;
    }
    default:
      return state;
  }
}

/** Whether the request leaves every state unchanged. */
export function isRead({ outcome, operations }: Request): boolean {
  return outcome === "failed" || operations.every((operation) => operation.do === "get");
}

/** Formats a request as one line. */
export function describeRequest(request: Request): string {
  const { client, condition, operations, outcome, results, found } = request;
  const told = { ok: `→ ${results?.map((value) => value ?? "–").join(" ") ?? "applied"}` };
  const said = outcome === "failed" ? `failed, found ${found ?? "nothing"}` : outcome;
  const only = condition && `if ${condition.key} is ${condition.value ?? "absent"}: `;
  const steps = operations.map((operation) => {
    const what = operation.do === "put" ? ` ${operation.value}` : "";
    return `${operation.do} ${operation.key}${what}`;
  });
  const time = `[${request.invokedAtMs.toFixed(3)} – ${request.returnedAtMs?.toFixed(3) ?? "…"}]`;
  const end = outcome === "ok" ? told.ok : (said ?? "in flight");
  return `client ${client} #${request.id} ${time}: ${only ?? ""}${steps.join(", ")} ${end}`;
}
