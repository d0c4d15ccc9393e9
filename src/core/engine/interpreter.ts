/** What the engine needs from the Redis port: running commands, and pacing the expensive ones. */

import type { Operation, RedisCall } from "../contracts/requests/operations.ts";
import type { Write } from "../entries/formats/entry.ts";
import type { CallRunner } from "./view.ts";

export interface Interpreter extends CallRunner {
  /** Whether a request that may be expensive may start. If not, `retry` is called once it may. */
  admits?(operations: readonly Operation[], retry: () => void): boolean;
  /** Whether an expensive request that has been queued since this time should be refused. */
  isFlooded?(operations: readonly Operation[], sinceMs: number): boolean;
  /** Whether the call takes little time and has a short reply, whatever its keys hold. */
  isBrief?(call: RedisCall): boolean;
  /** Reports how long a request that may be expensive has taken. */
  ran?(operations: readonly Operation[], spentMs: number): void;
  /** Called with each client's request before it is stored: its writes and `View.flushedKeys`. */
  wrote?: ((writes: readonly Write[], flushedKeys: number) => void) | undefined;
  /** Called when this node stops leading. A forced election may then lose even committed writes. */
  ended?(): void;
}
