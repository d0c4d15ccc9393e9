/** Real calls between the workers of an in-memory cluster. */
import type { KeyForward } from "#core/contracts/forward-port.ts";
import { Caller, type CallerOptions } from "#core/routing/calls/caller.ts";

const unreachable = () => {
  throw new Error("every node of an in-memory cluster speaks the current protocol");
};
const fallback: KeyForward = { execute: unreachable, settle: unreachable, read: unreachable };

/** The part of a ForwardPort that goes over call links. */
export function linkedForward(options: Omit<CallerOptions, "fallback">) {
  const caller = new Caller({ ...options, fallback });
  return {
    execute: caller.execute.bind(caller),
    block: caller.block.bind(caller),
    confirm: caller.confirm.bind(caller),
    settle: caller.settle.bind(caller),
    read: caller.read.bind(caller),
    close: () => caller.close(),
  };
}
