/**
 * Blocking reads of the local replica. `?atleast=1.42` waits until this node has that version.
 * `?wait=30s` waits until a version that the client does not have is committed.
 */

import { printableKey } from "#base/encoding/binary-keys.ts";
import type { FoundEntry } from "#core/contracts/interfaces/service.ts";
import { formatVersion, type Version } from "#core/entries/formats/version.ts";
import type { KeyParts } from "../parts.ts";
import { invalidField } from "../request/body.ts";
import { namesTag } from "../request/preconditions.ts";
import type { Query } from "../request/query.ts";
import { ttlOf } from "../request/ttl.ts";

/** Ten minutes. Proxies and clients rarely wait longer. */
const WAIT_MS_MAX = 600_000;

export function isBlocking(query: Query): boolean {
  return query.has("wait") || query.has("atleast");
}

interface BlockingRead {
  readonly key: string;
  readonly query: Query;
  /** Waits until the replica is as current as the request's level demands. */
  catchUp(): Promise<void>;
}

/** Returns the key's entry when the wait ends. */
export async function blockingRead(
  request: Request,
  parts: KeyParts,
  { key, query, catchUp }: BlockingRead,
): Promise<FoundEntry | undefined> {
  const { service } = parts;
  const atLeast = query.get("atleast");
  const wait = query.get("wait");
  if (query.get("level") === "linearizable") {
    throw invalidField(
      "level",
      "Blocking reads can't be linearizable; remove level, or remove wait and atleast.",
    );
  }
  if (atLeast !== undefined) await service.waitForVersion(key, readVersion(atLeast));
  const waitMs = wait === undefined ? undefined : readWait(wait);
  await catchUp();
  return waitMs === undefined ? service.readLocal(key) : readChanged(request, parts, key, waitMs);
}

function readVersion(text: string): Version {
  const [, epoch, sequence] = /^"?(\d{1,10})\.(\d{1,16})"?$/.exec(text) ?? [];
  if (epoch !== undefined) return { epoch: Number(epoch), sequence: Number(sequence) };
  throw invalidField("atleast", "atleast must be a version returned by a write, such as 1.42.");
}

function readWait(text: string): number {
  const waitMs = ttlOf(text, "wait");
  if (waitMs <= WAIT_MS_MAX) return waitMs;
  throw invalidField("wait", "The wait must be at most 10m; repeat the request to wait longer.");
}

/**
 * Returns the committed entry once its version is not in If-None-Match, or the current entry on
 * timeout. If the key is absent, waits for its first value.
 */
async function readChanged(
  request: Request,
  { service, connections, watches, clock }: KeyParts,
  key: string,
  waitMs: number,
): Promise<FoundEntry | undefined> {
  const known = request.headers.get("if-none-match") ?? "";
  const options = { prefix: key, exact: true, after: undefined, requireLeader: true };
  const watching = service.watch(options);
  connections?.disableTimeout(request);
  const unlist = watches.add(request, "read", printableKey(key));
  let found: FoundEntry | undefined;
  /** The key's committed entry as of the last time the watch was caught up. */
  let committed: { readonly entry: FoundEntry | undefined } | undefined;
  let caughtUp = false;
  let timedOut = false;
  const end = () => {
    timedOut = true;
    watching.close();
  };
  const cancelTimer = clock.after(waitMs, end);
  request.signal.addEventListener("abort", end);
  if (request.signal.aborted) end();
  try {
    for (let events = await watching.next(); events.length > 0; events = await watching.next()) {
      for (const event of events) {
        if (event.type === "changes") {
          found = event.entries.find((entry) => entry.key === key) ?? found;
        } else {
          caughtUp = event.type === "caught-up";
          if (event.type === "reset") found = undefined;
        }
      }
      if (!caughtUp) continue;
      const exists = found?.value !== undefined;
      if (found && exists && !namesTag(known, `"${formatVersion(found)}"`)) return found;
      if (committed?.entry?.value !== undefined && !exists) return found;
      committed = { entry: found };
    }
  } finally {
    cancelTimer();
    unlist();
    watching.close();
  }
  // The node ended the watch. If that is because it is cut off, a new watch throws the right error.
  if (!timedOut) service.watch(options).close();
  // If the node does not know what is committed, fall back to an ordinary local read.
  return committed !== undefined && (caughtUp || timedOut)
    ? committed.entry
    : service.readLocal(key);
}
