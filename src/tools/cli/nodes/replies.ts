/** The one mapping from failed requests and a node's refusals to messages and exit codes. */

import { isUnknownHost, wasNeverSent } from "#base/endpoints/never-sent.ts";
import type { ErrorCode } from "#base/errors.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { type Answer, ForeignResponse, type Reply } from "../../client/exchange.ts";
import {
  DeniedError,
  ForbiddenError,
  ForeignServerError,
  IndeterminateError,
  LoadingError,
  NoConnectionError,
  UnknownHostError,
  UnreachableError,
} from "./errors.ts";
import { transport } from "./transport.ts";

export interface Attempt {
  readonly url: string;
  readonly timeoutMs: number;
  readonly isWrite: boolean;
}

export function noReply(error: unknown, { url, timeoutMs, isWrite }: Attempt): CommandError {
  if (error instanceof CommandError) return error;
  if (error instanceof ForeignResponse) {
    const message =
      `The server at ${url} is not a kvnode (${error.message}): check the address, ` +
      "or use --node URL to select a node.";
    return new ForeignServerError(message, `not a kvnode, ${error.message}`);
  }
  if (isUnknownHost(error)) {
    return new UnknownHostError(
      `Can't connect to ${url} (no such host): use --node URL to select another node.`,
    );
  }
  if (wasNeverSent(error)) return new NoConnectionError(url);
  const reason =
    (error as Error).name === "TimeoutError"
      ? `did not respond within ${timeoutMs} ms`
      : "closed the connection without responding";
  if (!isWrite) return new UnreachableError(`${url} ${reason}.`, reason);
  return new IndeterminateError(
    `${url} ${reason}; the write may or may not have been applied: read the key to check.`,
    `${url} ${reason}`,
  );
}

export function refusal({ status, body }: Reply): CommandError {
  const { error, message, outcome } = body;
  const sentence =
    typeof message === "string" ? message : `The node returned ${status} ${error ?? ""}.`;
  if (body.loading === true) return new LoadingError(sentence);
  if (error === "forbidden") return new ForbiddenError(sentence);
  if (error === "unauthenticated") {
    return new DeniedError(
      transport().hasToken
        ? "The token is unknown to this node or was revoked: set KVNODE_TOKEN to a valid one, " +
            "or unset it and set REQUIREPASS to the node's password."
        : "This node requires a token: set KVNODE_TOKEN, or KVNODE_TOKEN_FILE to a file that " +
            "contains it, or REQUIREPASS to the node's password.",
    );
  }
  if (outcome === "indeterminate") return new IndeterminateError(sentence, whyUnconfirmed(body));
  return new CommandError(sentence, error === "invalid_request" ? EXIT.usage : EXIT.no);
}

const UNCONFIRMED: Readonly<Record<string, string>> = {
  quorum_timeout: "The write was not confirmed in time",
  quorum_unreachable: "The quorum became unreachable",
  leader_changed: "The leader stopped or was replaced",
  storage_failed: "The leader's disk failed",
  forward_lost: "The write was forwarded to a node that did not respond",
} satisfies Partial<Record<ErrorCode, string>>;

function whyUnconfirmed({ error, acks, required }: Answer): string {
  const problem = UNCONFIRMED[String(error)] ?? `The write ended with the error ${error}`;
  return acks === undefined ? problem : `${problem} (${acks} of ${required} followers confirmed)`;
}

/** Whether the token was missing, invalid or not permitted. */
export function isDenial({ body }: Reply): boolean {
  return body.error === "unauthenticated" || body.error === "forbidden";
}
