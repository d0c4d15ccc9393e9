/**
 * Local reads that wait: with `?atleast=1.42` until this node holds that version, with `?wait=30s`
 * until another value is committed than the client knows.
 */
import type { FoundEntry } from "../../api/service.ts";
import { formatVersion, type Version } from "../../entries/version.ts";
import type { KeyParts } from "../parts.ts";
import { invalidRequest } from "../request/body.ts";
import { namesTag } from "../request/entity-tags.ts";
import { ttlOf } from "../request/ttl.ts";

/** Ten minutes: proxies and clients seldom wait for longer. */
const WAIT_MS_MAX = 600_000;

/** Whether a query asks for such a read. */
export function isBlocking(query: ReadonlyMap<string, string>): boolean {
  return query.has("wait") || query.has("atleast");
}

/** What stands at the key when the wait is over. */
export async function blockingRead(
  request: Request,
  parts: KeyParts,
  { key, query }: { readonly key: string; readonly query: ReadonlyMap<string, string> },
): Promise<FoundEntry | undefined> {
  const { service } = parts;
  const [atLeast, wait] = [query.get("atleast"), query.get("wait")];
  if (query.get("level") === "linearizable") {
    throw invalidRequest("A read that waits is a local one; leave level out, or the wait.", {
      field: "level",
    });
  }
  if (atLeast !== undefined) await service.holds(key, readVersion(atLeast));
  if (wait === undefined) return service.readLocal(key);
  const known = request.headers.get("if-none-match");
  const isKnown = (version: string) => known !== null && namesTag(known, `"${version}"`);
  return readChanged(request, parts, { key, waitMs: readWait(wait), isKnown });
}

function readVersion(text: string): Version {
  const [, epoch, sequence] = /^"?(\d{1,10})\.(\d{1,16})"?$/.exec(text) ?? [];
  if (epoch !== undefined) return { epoch: Number(epoch), sequence: Number(sequence) };
  throw invalidRequest("atleast must be a version as writes answer it, such as 1.42.", {
    field: "atleast",
  });
}

/** How long the client wants to wait, in ms. */
function readWait(text: string): number {
  const waitMs = ttlOf(text, "wait");
  if (waitMs <= WAIT_MS_MAX) return waitMs;
  throw invalidRequest("The wait must be at most 10m; ask again then.", { field: "wait" });
}

/**
 * The committed entry once its version is none that `isKnown`, or after the time what stands then.
 * Of an absent key that the client does not know of, the first value is waited for.
 */
async function readChanged(
  request: Request,
  { service, connections }: KeyParts,
  wanted: { key: string; waitMs: number; isKnown(version: string): boolean },
): Promise<FoundEntry | undefined> {
  const { key, waitMs, isKnown } = wanted;
  const options = { prefix: key, exact: true, after: undefined, requireLeader: true };
  const watching = service.watch(options);
  connections?.disableTimeout(request);
  let found: FoundEntry | undefined;
  /** What was committed at the key when the watch was last outside a gap. */
  let committed: { readonly entry: FoundEntry | undefined } | undefined;
  let [caughtUp, timedOut] = [false, false];
  const end = () => {
    timedOut = true;
    watching.close();
  };
  const timer = setTimeout(end, waitMs);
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
      if (found !== undefined && exists && !isKnown(formatVersion(found))) return found;
      if (committed?.entry?.value !== undefined && !exists) return found;
      committed = { entry: found };
    }
  } finally {
    clearTimeout(timer);
    watching.close();
  }
  // The node ended the watch. If that is because it is cut off, this throws the refusal.
  if (!timedOut) service.watch(options).close();
  // A node that does not know what is committed answers as any local read does.
  return committed !== undefined && (caughtUp || timedOut)
    ? committed.entry
    : service.readLocal(key);
}
