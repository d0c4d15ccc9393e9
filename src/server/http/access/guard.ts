/** Authenticates clients and other nodes, and enforces the access rules in rules.ts. */

import { KvError, refusal } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import { FORWARDED_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import type { Access, Logins } from "../../security/access.ts";
import { HANDSHAKE_HEADER, PROOF_HEADER } from "../../security/peer-proof.ts";
import { notProved } from "../../security/peer-sessions.ts";
import { beyondPrefix, checkRole } from "../../security/scope.ts";
import type { Token } from "../../security/tokens.ts";
import type { Connections } from "../connections.ts";
import { asksForHtml } from "../request/accept.ts";
import { type Fetch, pathOf } from "../request/path.ts";
import { errorAnswer, NO_STORE } from "../response/answers.ts";
import { auditFields } from "./audit.ts";
import { setCaller } from "./caller.ts";
import { refuseCrossSiteRead } from "./cross-site.ts";
import { type Rule, ruleOf } from "./rules.ts";
import { checkUser } from "./user-rules.ts";

/** The rule for paths without a route: any valid token may learn that a route does not exist. */
const UNKNOWN_ROUTE: Rule = { needs: "read", withPrefix: true };

const NO_TOKEN =
  "This request needs a token; send it in the header Authorization: Bearer TOKEN, never " +
  "in the URL.";
const WRONG_TOKEN =
  "The token is unknown or was revoked; send a valid one as Authorization: Bearer TOKEN.";
/** What a browser shows when its user closes the password prompt. */
const SIGN_IN =
  "The console needs a valid token. Reload the page, and sign in with any user name and the " +
  "token as the password.\n";

interface GuardOptions {
  readonly access: Access;
  readonly connections: Connections;
  readonly logger: Logger;
  noRoute(path: string, method: string): Response;
}

/** Wraps `handle`. The guard must run before any other code that acts on a request. */
export function guard(options: GuardOptions, handle: Fetch): Fetch {
  const { access, connections, logger, noRoute } = options;
  const { tokens, peers, authFailures } = access;
  const findToken = tokens && createTokenFinder(tokens);
  const trustsForwarded = tokens === undefined && !peers.required;

  function admit(request: Request, rule: Rule): void {
    const { headers } = request;
    const header = findToken === undefined ? null : headers.get("authorization");
    let token = header === null ? undefined : findToken?.(header);
    const proof = token === undefined ? headers.get(PROOF_HEADER) : null;
    if (proof !== null) {
      if (!peers.proves(connections.nameOf(request), proof)) throw notProved();
      setCaller(request, "node");
      return;
    }
    if (!trustsForwarded && headers.has(FORWARDED_HEADER)) headers.delete(FORWARDED_HEADER);
    token ??= tokens?.anonymous;
    setCaller(request, token);
    const isForNodes = rule.needs === "node" || (rule.needs === "admin or node" && !tokens);
    if (isForNodes && peers.required) throw notProved();
    if (tokens === undefined) return;
    if (token === undefined) {
      throw refusal("unauthenticated", header === null ? NO_TOKEN : WRONG_TOKEN);
    }
    // Browsers add Basic credentials automatically, even to cross-site requests, but never Bearer.
    if (!header?.startsWith("Bearer")) refuseCrossSiteRead(request);
    if (token.acl && rule !== UNKNOWN_ROUTE) checkUser(token, request);
    checkRule(token, rule);
  }

  async function refuse(request: Request, rule: Rule, error: KvError): Promise<Response> {
    const { headers } = request;
    const from = connections.addressOf(request);
    if (rule.audited) logger.info("audit", auditFields(request, from, error.code));
    // A browser's first request has no token. That does not count as a failed attempt.
    const hasTried =
      rule.needs === "node" || headers.has("authorization") || headers.has(PROOF_HEADER);
    if (error.code === "unauthenticated" && hasTried)
      await authFailures.refuse(from, error.message);
    const answer = errorAnswer(error);
    const opensConsole = pathOf(request.url) === "/" && (await asksForHtml(request));
    if (error.code !== "unauthenticated" || !opensConsole) return answer;
    answer.headers.set("content-type", "text/plain; charset=utf-8");
    return new Response(SIGN_IN, answer);
  }

  return (request) => {
    const { method } = request;
    const path = pathOf(request.url);
    // Load balancers use OPTIONS as a health check. The response is the same on every node.
    if (method === "OPTIONS") return noRoute(path, method);
    const rule = ruleOf(method, path);
    try {
      if (rule?.needs !== "nothing") admit(request, rule ?? UNKNOWN_ROUTE);
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      return refuse(request, rule ?? UNKNOWN_ROUTE, error);
    }
    return rule === undefined ? noRoute(path, method) : handle(request);
  };
}

function checkRule(token: Token, { needs, withPrefix, aclSuffices }: Rule): void {
  const role = needs === "read" || needs === "write" ? needs : "admin";
  if (!(aclSuffices && token.acl)) checkRole(token, role);
  if (token.prefix !== "" && !withPrefix) throw beyondPrefix(token);
}

/** Size of the header cache. With Basic, many different headers can carry the same token. */
const KNOWN_MAX = 1_024;

/** Returns a lookup that caches tokens by header, so that a repeated header is hashed only once. */
function createTokenFinder(tokens: Logins): (header: string) => Token | undefined {
  const known = new Map<string, Token>();
  return (header) => {
    const before = known.get(header);
    if (before !== undefined && !before.revoked.aborted) return before;
    const presented = presentedIn(header);
    const token = presented === "" ? undefined : tokens.find(presented);
    if (known.size >= KNOWN_MAX) known.clear();
    if (token !== undefined) known.set(header, token);
    return token;
  };
}

function presentedIn(header: string): string {
  const [, scheme = "", word = ""] = /^(bearer|basic) +(\S+)$/i.exec(header) ?? [];
  if (scheme.toLowerCase() !== "basic") return word;
  const [, password = ""] = /:(.*)$/s.exec(Buffer.from(word, "base64").toString()) ?? [];
  return password;
}

/** Responds to a handshake step or rejects an unknown peer. Undefined lets the request continue. */
export function gatePeer(
  request: Request,
  { peers, authFailures }: Access,
  connections: Connections,
): Response | Promise<Response> | undefined {
  const connection = connections.nameOf(request);
  const from = connections.addressOf(request);
  const refuse = async (error: unknown) => {
    if (!(error instanceof KvError)) throw error;
    await authFailures.refuse(from, error.message);
    return errorAnswer(error);
  };
  const message = request.headers.get(HANDSHAKE_HEADER);
  if (message === "hello") return reply(peers.challenge(connection));
  if (message !== null) return peers.admit(connection, message).then(reply, refuse);
  const proof = request.headers.get(PROOF_HEADER) ?? "";
  return !peers.required || peers.proves(connection, proof) ? undefined : refuse(notProved());
}

function reply(message: string): Response {
  const headers = { [HANDSHAKE_HEADER]: message, "cache-control": NO_STORE };
  return new Response(null, { status: 204, headers });
}
