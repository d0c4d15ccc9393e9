/**
 * Nodes know one another as `http://host:port` whatever they speak, so that a group keeps its
 * members when it turns TLS on. Clients of a TLS port are told the addresses that they can call.
 */
import { FORWARDED_HEADER } from "../../api/forward-port.ts";
import { memberTexts } from "../../base/json-text.ts";
import { withHttps } from "../../base/loopback.ts";
import { ruleOf } from "../access/rules.ts";
import { type Fetch, pathOf } from "../metrics/requests.ts";

/** Members of an answer with what clients have stored, which is never touched. */
const DATA = new Set(["key", "keys", "value", "base64", "data"]);
/** Of errors that may say which node to ask or to start. */
const NAMING_STATUSES = new Set([403, 409, 500, 503, 504]);

/** For a port that speaks TLS. */
export function showHttps(handle: Fetch): Fetch {
  return (request) => {
    const answer = handle(request);
    if (answer instanceof Response) return shown(request, answer);
    return answer.then((response) => shown(request, response));
  };
}

function shown(request: Request, answer: Response): Response | Promise<Response> {
  const namesNodes =
    NAMING_STATUSES.has(answer.status) || ruleOf(request.method, pathOf(request.url))?.namesNodes;
  return namesNodes && !request.headers.has(FORWARDED_HEADER) ? rewritten(answer) : answer;
}

async function rewritten(answer: Response): Promise<Response> {
  const { status, headers } = answer;
  const text = await answer.text();
  if (!text.startsWith("{")) return new Response(withHttps(text), { status, headers });
  const members = [...memberTexts(text)].map(([name, member]) => {
    return `${JSON.stringify(name)}:${DATA.has(name) ? member : withHttps(member)}`;
  });
  return new Response(`{${members.join(",")}}`, { status, headers });
}
