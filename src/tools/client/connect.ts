/** The package's entry point: `import { connect } from "kvnode"`. */
import { Client, type ConnectOptions } from "./client.ts";

/**
 * Returns a client for the group or cluster that these nodes belong to. Pass one address or
 * several, as an array or a comma-separated string. The default is the page's origin in a browser,
 * and http://127.0.0.1:5000 elsewhere. Nothing is sent before the first call, and there is nothing
 * to close.
 */
export function connect(addresses?: string | readonly string[], options?: ConnectOptions): Client {
  return new Client(addresses, options);
}

export type { SlowLogPage, SlowRequest } from "#core/contracts/api/answers.ts";
export type { Client, ConnectOptions } from "./client.ts";
// biome-ignore lint/performance/noBarrelFile: the entry point re-exports the public API.
export { type ClientErrorCode, KvnodeError } from "./errors.ts";
export type { Lock, LockOptions } from "./lock.ts";
export type { Duration } from "./time.ts";
export type * from "./types.ts";
