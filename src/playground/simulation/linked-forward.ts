/** Real calls between the workers of an in-memory cluster. */
import { Caller, type CallerOptions } from "#core/routing/calls/caller.ts";

/** The part of a ForwardPort that goes over call links. */
export function linkedForward(options: CallerOptions) {
  const caller = new Caller(options);
  return {
    execute: caller.execute.bind(caller),
    block: caller.block.bind(caller),
    confirm: caller.confirm.bind(caller),
    settle: caller.settle.bind(caller),
    read: caller.read.bind(caller),
    close: () => caller.close(),
  };
}
