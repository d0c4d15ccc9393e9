/** Checks that an accepted write stored its key and value exactly as they were sent. */
import { gunzipSync } from "node:zlib";
import { pathOfKey } from "#server/http/request/path.ts";
import type { RequestCase } from "./arbitrary-requests.ts";
import type { RawAnswer } from "./raw-answers.ts";

const PREFIX = "/kv/";
const DEPTH_MAX = 512;

/**
 * Describes what is wrong with this accepted `PUT /kv/{key}`, or returns undefined. `held` is the
 * node's response to a read of that key.
 */
export async function wronglyAccepted(
  request: RequestCase,
  mark: string,
  { body }: RawAnswer,
  read: (path: string) => Promise<string>,
): Promise<string | undefined> {
  const marked = (text: string) => text.replaceAll("~mark~", mark);
  const target = marked(request.target);
  // Another request may have overwritten a key that lacks the marker.
  if (!target.includes(mark) || target.includes("?")) return undefined;
  const hasHeader = (pattern: RegExp) => request.headers.some(([name]) => pattern.test(name));
  // Nodes escape what they forward, so U+FFFD in a forwarded request is intentional.
  if (hasHeader(/^x-kvnode-forwarded$/i) && /[^ -~]/.test(target)) return undefined;
  if (hasHeader(/^if-(none-)?match$/i)) return "a precondition was ignored";
  let key: string;
  let sent: unknown;
  try {
    key = decodeURIComponent(textOf(Buffer.from(target.slice(PREFIX.length), "latin1")));
    sent = JSON.parse(textOf(unpacked(Buffer.from(marked(request.body ?? ""), "latin1")))).value;
  } catch (error) {
    return `an unparsable request was accepted (${String(error)})`;
  }
  const answered: unknown = JSON.parse(body).key;
  if (answered !== key) return `${JSON.stringify(key)} was read as ${JSON.stringify(answered)}`;
  if (!isKeepable(sent, 0)) return "a value that cannot be stored exactly was accepted";
  const held = JSON.parse(await read(pathOfKey(PREFIX, key))).value;
  if (JSON.stringify(held) === JSON.stringify(sent)) return undefined;
  return `${JSON.stringify(sent)} became ${JSON.stringify(held)}`;
}

function textOf(bytes: Uint8Array): string {
  return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
}

function unpacked(bytes: Buffer): Uint8Array {
  return bytes[0] === 0x1f && bytes[1] === 0x8b ? gunzipSync(bytes) : bytes;
}

function isKeepable(value: unknown, depth: number): boolean {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object" || value === null) return value !== undefined;
  return depth < DEPTH_MAX && Object.values(value).every((item) => isKeepable(item, depth + 1));
}
