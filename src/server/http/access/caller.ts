/** The identity of a request's caller, as determined by the guard. */
import type { Token } from "../../security/tokens.ts";

/** Undefined for an anonymous caller. */
export type Caller = Token | "node" | undefined;

/**
 * The property under which the caller is stored on a request. A WeakMap entry per request would
 * slow garbage collection.
 */
const CALLER = Symbol("caller");

type WithCaller = Request & { [CALLER]?: Caller };

export function callerOf(request: WithCaller): Caller {
  return request[CALLER];
}

export function tokenOf(request: Request): Token | undefined {
  const caller = callerOf(request);
  return caller === "node" ? undefined : caller;
}

/** Records the caller. Only the guard calls this. */
export function setCaller(request: WithCaller, caller: Caller): void {
  request[CALLER] = caller;
}
