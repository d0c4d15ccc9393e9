/** Maps the store's errors to Redis error codes. */
import { type ErrorCode, KvError } from "#base/errors.ts";
import { UncheckedKey } from "#core/contracts/requests/keys.ts";
import { type Reply, ReplyError } from "./reply.ts";

/** Libraries retry after NOREPLICAS and TRYAGAIN, so only refused commands may use them. */
const CODES: Partial<Record<ErrorCode, string>> = {
  unauthenticated: "NOAUTH",
  forbidden: "NOPERM",
  not_enough_replicas: "NOREPLICAS",
  not_leader: "TRYAGAIN",
  out_of_memory: "OOM",
};

export const UNBLOCKED = "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n";
export const WRONG_TYPE = "WRONGTYPE Operation against a key holding the wrong kind of value";

/** Whether the error fails only its command. Others refuse the whole transaction or script. */
export function failsOneCommand(error: unknown): boolean {
  if (!(error instanceof KvError)) return error instanceof ReplyError;
  if (error instanceof UncheckedKey) return false;
  return ["invalid_request", "forbidden", "wrong_type"].includes(error.code);
}

/** Whether one of kvnode's own limits was exceeded, so that the request must apply nothing. */
export function exceedsLimit(error: unknown): boolean {
  return error instanceof KvError && error.code === "too_large";
}

/** Whether the node could not serve the request, whatever it asked for. */
export function isUnavailable(error: unknown): boolean {
  return error instanceof KvError && (error.status === 503 || error.status === 504);
}

/** Formats an error reply. Rethrows internal errors. */
export function errorReply(error: unknown): Reply {
  if (error instanceof ReplyError) return Buffer.from(lineOf(error.message), "latin1");
  if (!(error instanceof KvError)) throw error;
  const { code, status, outcome, message } = error;
  if (outcome === "indeterminate") return lineOf(`INDETERMINATE ${message}`);
  if (code === "wrong_type") return lineOf(WRONG_TYPE);
  if (code === "many_partitions") {
    return lineOf("CROSSSLOT Keys in request don't hash to the same slot");
  }
  return lineOf(`${CODES[code] ?? (status > 500 ? "TRYAGAIN" : "ERR")} ${message}`);
}

export function syntaxError(): ReplyError {
  return new ReplyError("ERR syntax error");
}

/** `name` is lowercase. A subcommand is written as `client|setname`. */
export function wrongArity(name: string): ReplyError {
  return new ReplyError(`ERR wrong number of arguments for '${name}' command`);
}

export function badSubcommand([name = "", subcommand]: readonly string[]): ReplyError {
  return new ReplyError(
    `ERR unknown subcommand or wrong number of arguments for '${subcommand}'. ` +
      `Try ${name.toUpperCase()} HELP.`,
  );
}

function lineOf(text: string): string {
  return `-${text.replace(/[\r\n]/g, " ")}\r\n`;
}
