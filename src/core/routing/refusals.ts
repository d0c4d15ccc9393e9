/** The errors that group members and workers have in common. */

import { printableKey } from "#base/encoding/binary-keys.ts";
import { type ErrorCode, KvError, refusal } from "#base/errors.ts";
import type { Cause } from "../contracts/api/status.ts";
import type { Readiness } from "../contracts/interfaces/service.ts";
import { formatVersion, type Version } from "../entries/formats/version.ts";
import { clientKey } from "../entries/keys/databases.ts";

export const PAUSED = refusal("recovering", "Writes are paused for a backup; try again.");

export const ABANDONED = refusal(
  "recovering",
  "This node was unavailable while the write waited, and its client may have given up, so it was " +
    "not applied; send it again on a new connection, and wait for the reply.",
);

export const NO_TIME_LEFT = refusal(
  "recovering",
  "The leader could not serve this request before its deadline, so nothing was changed; try again.",
);

export const WRITE_UNCONFIRMED = new KvError({
  code: "quorum_timeout",
  message:
    "Too few followers confirmed the write before its deadline; it may still be applied, so read " +
    "the key before you retry.",
  outcome: "indeterminate",
});

/** A read requires a newer version than this node has. */
export function behind(version: Version, timeoutMs: number): KvError {
  return new KvError({
    code: "recovering",
    message:
      `This node did not reach version ${formatVersion(version)} within ${timeoutMs} ms; ` +
      "read from another node, or try again soon.",
  });
}

/** This node has stopped accepting writes. */
export function stopping(): KvError {
  return refusal(
    "stopping",
    "This node is stopping and accepts no more writes; try again when it is back.",
  );
}

export function invalid(field: string, message: string): KvError {
  return refusal("invalid_request", message, { field });
}

/** The keys of a batch belong to more than one partition. */
export function manyPartitions(one: string, other: string): KvError {
  const keys = [one, other].map(clientKey).map(printableKey);
  const [first, second] = keys.map((key) => JSON.stringify(key));
  return refusal(
    "many_partitions",
    `${first} and ${second} are in different partitions, but a batch must stay within one; ` +
      "give both keys the same hash tag in braces, such as {user7}/a and {user7}/b.",
    { keys },
  );
}

/** A write was forwarded, but no response arrived. */
export function writeLost(to: string, details: KvError["details"]): KvError {
  return new KvError({
    code: "forward_lost",
    message:
      `The write was forwarded to ${to}, which did not respond; it may have been applied, ` +
      "so read the key before you write it again.",
    outcome: "indeterminate",
    details,
  });
}

/** A read was forwarded, but no response arrived in time. */
export function readLost(to: string, details: KvError["details"]): KvError {
  return new KvError({
    code: "forward_lost",
    message:
      `The read was forwarded to ${to}, which did not respond in time; try again, or use ` +
      "level=local, or READONLY on the Redis port.",
    details,
  });
}

export function notReady(
  reason: string,
  error: ErrorCode = "recovering",
  cause?: Cause,
): Readiness {
  return { ready: false, reason, error, ...(cause && { cause }) };
}
