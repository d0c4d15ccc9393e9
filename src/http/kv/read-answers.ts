/** Turns the entry that `GET /kv/{key}` has found into its response. */
import type { FoundEntry } from "../../api/service.ts";
import { KvError, refusal } from "../../base/errors.ts";
import { isCollection } from "../../entries/value.ts";
import { formatVersion } from "../../entries/version.ts";
import { createLeaderRead } from "../forwarding/leader-read.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { acceptsVersion, namesTag } from "../request/entity-tags.ts";
import { databaseIn } from "../request/query.ts";
import { NO_STORE, quote, REVALIDATE, taggedText } from "../response/answers.ts";
import { ttlField, valueField } from "../response/transaction-text.ts";
import { type Paged, readMembers } from "./members.ts";
import { isRaw, notRaw, rawAnswer } from "./raw.ts";

export function createReadAnswers(parts: HttpParts) {
  const readAtLeader = createLeaderRead(parts);

  /** Without automatic failover, a follower's service does not forward. */
  function relayIfFollower(request: Request, key: string, error: unknown): Promise<Response> {
    if (!(error instanceof KvError) || error.code !== "not_leader") throw error;
    const timing = parts.slow.timingOf(request);
    timing.start("leader", performance.now());
    return readAtLeader(request, key).finally(() => timing.stop(performance.now()));
  }

  function answerFound(request: Request, key: string, entry: FoundEntry | undefined, node: string) {
    return entry !== undefined && isCollection(entry.type)
      ? answerCollection(request, entry, node)
      : answerRead(request, key, entry, node);
  }

  async function answerCollection(request: Request, found: FoundEntry, node: string) {
    const { key } = found;
    if (isRaw(request.url)) throw notRaw(key);
    // A failed precondition and a 304 need no members.
    const bare = answerRead(request, key, found, node);
    if (bare.status === 304) return bare;
    const timing = parts.slow.timingOf(request);
    const { service } = keysFor(request, parts, databaseIn(request.url));
    let read: Paged;
    try {
      read = await readMembers(request.url, service, found, timing);
    } catch (error) {
      return relayIfFollower(request, key, error);
    }
    const { entry, page } = read;
    const name = entry === found ? node : quote(entry?.node ?? parts.service.nodeId);
    const fields = page === undefined ? name : `${name},${page.slice(1, -1)}`;
    return answerRead(request, key, entry, fields);
  }

  return { answerFound, relayIfFollower };
}

/** `node` is the JSON text of that field, followed by any further fields. */
function answerRead(
  request: Request,
  key: string,
  entry: FoundEntry | undefined,
  node: string,
): Response {
  if (entry === undefined) throw notFound(key, undefined);
  const version = formatVersion(entry);
  if (entry.value === undefined) throw notFound(key, version);
  const wanted = request.headers.get("if-match");
  if (wanted !== null && !acceptsVersion(wanted, version)) throw otherVersion(key, version);
  const known = request.headers.get("if-none-match");
  const tag = `"${version}"`;
  // The TTL changes while the entity tag stays the same, so a cached response would be wrong.
  const caching = entry.ttlMs === undefined ? REVALIDATE : NO_STORE;
  if (known !== null && namesTag(known, tag)) {
    return new Response(null, { status: 304, headers: { etag: tag, "cache-control": caching } });
  }
  if (request.url.includes("?") && isRaw(request.url)) return rawAnswer(entry, tag);
  const answer = taggedText(
    `{"key":${quote(key)},${valueField(entry)},"version":"${version}"${ttlField(entry)},` +
      `"node":${node}}`,
    tag,
  );
  if (caching !== REVALIDATE) answer.headers.set("cache-control", caching);
  return answer;
}

function otherVersion(key: string, version: string): KvError {
  const message = `The key has version ${version}, which is not listed in If-Match.`;
  return refusal("condition_failed", message, { key, version });
}

function notFound(key: string, version: string | undefined): KvError {
  return new KvError({
    code: "not_found",
    message: "There is no such key.",
    details: { key, ...(version === undefined ? {} : { version }) },
  });
}
