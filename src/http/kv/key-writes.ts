/**
 * `PUT` and `DELETE /kv/{key}`. Plain writes are the hot path. A write with a precondition, a TTL
 * or an idempotency key runs as a transaction with one operation.
 */
import { formatVersion } from "../../entries/version.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { readBody, valueOfBody } from "../request/body.ts";
import { hasPreconditions } from "../request/preconditions.ts";
import { strictQuery } from "../request/query.ts";
import { ttlOfJson } from "../request/ttl.ts";
import { quote, writtenText } from "../response/answers.ts";
import { keyOfPath } from "./keys.ts";
import { isRaw, putRaw } from "./raw.ts";
import { writeConditionally } from "./transactions.ts";

const PREFIX = "/kv/";
const PARAMETERS = ["key"];

/** Creates the handlers for `PUT` and `DELETE`. */
export function createKeyWrites(parts: HttpParts) {
  const { service, maxValueBytes } = parts;
  const ownNode = quote(service.nodeId);
  const nameOf = (node: string | undefined) => (node === undefined ? ownNode : quote(node));

  async function put(request: Request): Promise<Response> {
    const { url } = request;
    if (url.includes("?")) {
      if (isRaw(url)) return putRaw(request, parts);
      strictQuery(url, PARAMETERS);
    }
    const key = keyOfPath(url, PREFIX);
    const text = await readBody(request, parts);
    let ttl: string | undefined;
    const value = valueOfBody(text, maxValueBytes, (found) => {
      ttl = found;
    });
    if (ttl !== undefined || hasPreconditions(request)) {
      const expiry = ttl === undefined ? {} : { ttlMs: ttlOfJson(ttl) };
      return writeConditionally(request, parts, { do: "put", key, value, ...expiry });
    }
    const { writes } = keysFor(request, parts);
    const { entry, acks, required, node } = await writes.write(key, value);
    return writtenText(
      `{"key":${quote(key)},"version":"${formatVersion(entry)}","acks":${acks},` +
        `"required":${required},"node":${nameOf(node)}}`,
    );
  }

  async function remove(request: Request): Promise<Response> {
    const { url } = request;
    if (url.includes("?")) strictQuery(url, PARAMETERS);
    const key = keyOfPath(url, PREFIX);
    if (hasPreconditions(request)) return writeConditionally(request, parts, { do: "delete", key });
    const { writes } = keysFor(request, parts);
    const { entry, existed, acks, required, node } = await writes.remove(key);
    const version = entry === undefined ? "null" : `"${formatVersion(entry)}"`;
    return writtenText(
      `{"key":${quote(key)},"version":${version},"existed":${existed},"acks":${acks},` +
        `"required":${required},"node":${nameOf(node)}}`,
    );
  }

  return { put, remove };
}
