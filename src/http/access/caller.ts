/** Who has made a request, as the guard has found. */
import type { Token } from "../../security/tokens.ts";

/** Undefined: anybody, where the call needs no more. */
export type Caller = Token | "node" | undefined;

/** Kept on the request: an entry in a WeakMap for each would keep the garbage collector busy. */
const CALLER = Symbol("caller");

type Marked = Request & { [CALLER]?: Caller };

/** As `setCaller` has noted it. */
export function callerOf(request: Marked): Caller {
  return request[CALLER];
}

/** The caller's token, if it has shown one. */
export function tokenOf(request: Request): Token | undefined {
  const caller = callerOf(request);
  return caller === "node" ? undefined : caller;
}

/** For the guard. */
export function setCaller(request: Marked, caller: Caller): void {
  request[CALLER] = caller;
}
