/**
 * One client request to a node. After a network delay it ends with a result, an error, or no
 * response, because the node may crash or take too long.
 */
import { KvError } from "../../../src/base/errors.ts";
import type { SimulatedProcess } from "./member.ts";
import type { World } from "./world.ts";

/** How long a client waits for a response. This is longer than any timeout in a node. */
const TIMEOUT_MS = 3_000;
/** The maximum time that a request takes to reach its node. */
const LATENCY_MS_MAX = 2;

/** The outcome of a request. */
export type CallEnd<Answer> =
  | { readonly answer: Answer }
  | { readonly error: KvError }
  /** After "no-process" it was not applied. After "no-response" it may have been. */
  | "no-process"
  | "no-response";

export interface NodeCall<Answer> {
  readonly slot: number;
  /** The network delay as a fraction of the maximum, in [0, 1). */
  readonly latency: number;
  /** Runs in the node's process, and may throw the service's errors. */
  perform(process: SimulatedProcess): Promise<Answer>;
  /** Called once. */
  ended(end: CallEnd<Answer>): void;
}

/** Sends the request. Any error other than a client-facing `KvError` is a bug in the node. */
export function callNode<Answer>(world: World, call: NodeCall<Answer>): void {
  const { slot, latency, perform } = call;
  let isOver = false;
  const finish = (end: CallEnd<Answer>) => {
    if (!isOver) {
      isOver = true;
      cancel();
      call.ended(end);
    }
  };
  const cancel = world.clock.after(TIMEOUT_MS, () => finish("no-response"));
  world.clock.after(latency * LATENCY_MS_MAX, () => {
    const { process } = world.member(slot);
    if (process === undefined) {
      finish("no-process");
      return;
    }
    const died = () => finish("no-response");
    process.unanswered.add(died);
    // A dead process cannot respond.
    const notify = (end: () => CallEnd<Answer>) => {
      process.unanswered.delete(died);
      if (process.gate.alive) {
        finish(end());
      }
    };
    process.gate.run(() => {
      // Turn a synchronous exception from the service into a rejection.
      const performed = async () => perform(process);
      performed().then(
        (answer) => notify(() => ({ answer })),
        (error) =>
          notify(() => {
            if (error instanceof KvError && error.status !== 500) {
              return { error };
            }
            world.unexpectedError(process.name, error);
            return "no-response";
          }),
      );
    });
  });
}
