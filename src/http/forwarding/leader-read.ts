/** A follower sends a linearizable read on to its leader. */
import { FORWARDED_HEADER, forwardedBy } from "../../api/forward-port.ts";
import { KvError, refusal } from "../../base/errors.ts";
import { requestTo } from "../../base/http-connection.ts";
import { HttpPool } from "../../base/http-pool.ts";
import { memberTexts } from "../../base/json-text.ts";
import { pathOfKey } from "../kv/keys.ts";
import { isRaw, rawAnswer } from "../kv/raw.ts";
import type { HttpParts } from "../parts.ts";
import { NO_STORE } from "../response/answers.ts";

/** The leader may take the whole time-out to say what went wrong; its answer is the better one. */
const MARGIN_MS = 500;

/** Headers of the leader's answer that the client sees. */
const PASSED_HEADERS = new Set(["content-type", "etag", "cache-control"]);

const CONDITIONS = ["if-match", "if-none-match"];

export type LeaderRead = (request: Request, key: string) => Promise<Response>;

/**
 * Reads a key linearizably at the leader and passes its answer on. Rejects with `recovering` where
 * no leader is known or the request was sent here in the belief that this node leads, and with
 * `leader_unreachable` where the leader does not answer.
 */
export function createLeaderRead({ service, forwardTimeoutMs }: HttpParts): LeaderRead {
  const pool = new HttpPool();
  const mark = forwardedBy(service.nodeId);
  return async (request, key) => {
    const { leader } = service.status();
    if (leader === null || request.headers.has(FORWARDED_HEADER)) {
      throw refusal(
        "recovering",
        "No leader is known here at the moment; try again soon, or read with level=local.",
      );
    }
    const path = pathOfKey("/kv/", key);
    const conditions = CONDITIONS.filter((name) => request.headers.has(name));
    const asked = requestTo(leader, {
      method: "GET",
      path: `${path}${path.includes("?") ? "&" : "?"}level=linearizable`,
      headers: [mark, ...conditions.map((name) => `${name}: ${request.headers.get(name)}`)],
    });
    const exchange = await pool.exchange(leader, asked, forwardTimeoutMs + MARGIN_MS);
    if (exchange.kind !== "answer") {
      throw new KvError({
        code: "leader_unreachable",
        message: `The leader at ${leader} did not answer; try again, or read with level=local.`,
        details: { leader },
      });
    }
    const { status, head, body } = exchange;
    if (status === 200 && isRaw(request.url)) return rawAnswerOf(body);
    return new Response(status === 304 ? null : body, { status, headers: passedHeaders(head) });
  };
}

/** The leader is always asked for JSON, because the connection to it carries only text. */
function rawAnswerOf(body: string): Response {
  const fields = memberTexts(body);
  const base64 = fields.get("base64");
  const stored =
    base64 === undefined ? { value: fields.get("value") } : { value: base64, raw: true as const };
  // As JSON, the version is in quotes already.
  return rawAnswer(stored, fields.get("version") ?? "");
}

function passedHeaders(head: string): Headers {
  // A leader of an older version names none.
  const headers = new Headers({ "cache-control": NO_STORE });
  for (const [, name = "", value = ""] of head.matchAll(/^([\w-]+): *(.*)\r$/gm)) {
    if (PASSED_HEADERS.has(name.toLowerCase())) headers.set(name, value);
  }
  return headers;
}
