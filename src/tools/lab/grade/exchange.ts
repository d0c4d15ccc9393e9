/** One request to a node that may answer anything, and what its reply means. */
import { attempt } from "#base/attempt.ts";
import { duration } from "#base/words.ts";
import { printable } from "../../cli/io/output.ts";

/** The address changes when a container restarts. */
export type Node = { readonly id: string; address: string };
export type Entry = { readonly key: string; readonly value: string };

/** `status` is 0 without a complete reply. `shown` is the evidence: short, and safe to print. */
export type Exchange = Readonly<{ status: number; text: string; tookMs: number; shown: string }>;
export type Write = Entry & Exchange;

const REPLY_BYTES_MAX = 1 << 20;
const headers = { "content-type": "application/json", "accept-encoding": "identity" };
// The runtime would silently repeat a request whose reused connection closes.
const PLAIN = { headers, keepalive: false, redirect: "manual", decompress: false } as const;

const escaped = (text: string) => JSON.stringify(text).slice(1, -1);
const short = (text: string) => printable(text.replace(/(.{200}).+/s, "$1…").replace(/\s+/g, " "));

/** Fills in a template of the form `METHOD /path body`. */
export function requestOf(template: string, entry: Entry): string {
  return template.replace(/\{(key|value)\}/g, (_, name: keyof Entry, at: number) => {
    const isInPath = template.slice(0, at).split(" ").length === 2;
    return isInPath ? encodeURIComponent(entry[name]) : escaped(entry[name]);
  });
}

/** Never throws, and follows no redirect. */
export async function send(node: Node, request: string, signal: AbortSignal) {
  const [method = "", path, ...body] = request.split(" ");
  const init = { ...PLAIN, method, body: body.join(" ") || null, signal };
  const fromMs = performance.now();
  const end = (status: number, text: string): Exchange => {
    const tookMs = performance.now() - fromMs;
    const reply = `${status || "no reply:"} ${short(text.trim())} (${duration(tookMs)})`;
    return { status, text, tookMs, shown: `${node.id}: ${short(request)}\n  → ${reply}` };
  };
  try {
    const response = await fetch(node.address + path, init);
    let bytes = Buffer.alloc(0);
    for await (const chunk of response.body ?? []) {
      if (bytes.length + chunk.length > REPLY_BYTES_MAX) return end(0, "cut off at 1 MiB");
      bytes = Buffer.concat([bytes, chunk]);
    }
    return end(response.status, bytes.toString());
  } catch {
    return end(0, signal.aborted ? "stopped waiting" : "the connection failed");
  }
}

/** What the reply to a write tells its client. An explicit verdict outweighs other fields. */
export function outcomeOf({ status, text }: Exchange): "ok" | "refused" | "unclear" {
  if (status < 200 || status >= 300) return status >= 400 ? "refused" : "unclear";
  const json = attempt(() => JSON.parse(text));
  // FastAPI turns Flask's `return body, 500` into an array with the status 200.
  const body = Object(Array.isArray(json) ? json[0] : json);
  const verdict = String(body.success ?? body.ok ?? body.status ?? body.result ?? json);
  if (/^(false|[45]\d\d)$|^(fail|error)/i.test(verdict) || body.error) return "refused";
  if (/^(true|ok|success|committed)$/i.test(verdict)) return "ok";
  const words = `${verdict} ${body.message} ${body.detail} ${json === undefined ? text : ""}`;
  const doubt = /fail|error|partial|timed?.?out|pending|insufficient|(\b|_)not?[ _]/i;
  const denial = /"\w*(quorum|commit|replicated|success)\w*":\s*false/i;
  return doubt.test(words) || denial.test(text) || body.warning ? "unclear" : "ok";
}

export const isOk = (write: Exchange) => outcomeOf(write) === "ok";

/** Whether a reply contains the value, in any field. Undefined if the read itself failed. */
export function holds({ status, text }: Exchange, value: string): boolean | undefined {
  if (status !== 404 && (status < 200 || status >= 300)) return undefined;
  const normal = attempt(() => JSON.stringify(JSON.parse(text))) ?? text;
  return [value, escaped(value), escaped(escaped(value))].some((form) => normal.includes(form));
}
