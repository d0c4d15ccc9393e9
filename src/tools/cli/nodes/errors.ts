/** The kinds of request failure that commands handle differently. */
import { CommandError, EXIT } from "#base/process/exit-code.ts";

/** No kvnode responded, and the request changed nothing. */
export class UnreachableError extends CommandError {
  /** A few words, for a message that lists several nodes. */
  readonly reason: string;

  constructor(message: string, reason: string) {
    super(message, EXIT.unreachable);
    this.reason = reason;
  }
}

/** Another kind of server responded, such as AirPlay, which uses port 5000 on macOS. */
export class ForeignServerError extends UnreachableError {}

export class NeverSentError extends UnreachableError {
  constructor(message: string, reason = "can't connect") {
    super(message, reason);
  }
}

/**
 * Advice for a failed connection. In the container image that replaces Redis, the usual cause is a
 * running node without an HTTP port.
 */
function connectionAdvice(): string {
  const advice = "start the node, or use --node URL to select another";
  if (!process.env.KVNODE_IN_IMAGE || process.env.KVNODE_MEMBERS) return advice;
  return `${advice}. A single kvnode redis-server opens its HTTP port only with KVNODE_PORT=5000`;
}

/** Nothing accepts connections at the URL. */
export class NoConnectionError extends NeverSentError {
  readonly url: string;

  constructor(url: string, advice = connectionAdvice()) {
    const portless = new URL(url).port ? "" : " (the URL has no port; nodes use 5000 by default)";
    super(`Can't connect to ${url}${portless}: ${advice}.`);
    this.url = url;
  }
}

/** The host name does not resolve here, though it may on the nodes' own network. */
export class UnknownHostError extends NeverSentError {
  constructor(message: string) {
    super(message, "no such host");
  }
}

/** TLS failed: a certificate was rejected, or only one side uses TLS. */
export class UntrustedError extends NeverSentError {
  /** `why` is a clause that completes the message. */
  constructor(why: string) {
    super(`The request was not sent because ${why}.`, why);
  }
}

/** A write may have been applied. */
export class IndeterminateError extends CommandError {
  /**
   * What happened, without advice. A command can use it to start a sentence with its own advice.
   */
  readonly problem: string;

  constructor(message: string, problem: string) {
    super(message, EXIT.indeterminate);
    this.problem = problem;
  }
}

/** The node is running, but is still loading its data directory. */
export class LoadingError extends CommandError {}

/** The node is too old for the request. No command waits for that to change, or works around it. */
export class OldReleaseError extends CommandError {}

/** The token is missing or invalid. */
export class DeniedError extends CommandError {}

/** The token is valid but does not permit this request. */
export class ForbiddenError extends DeniedError {}

/** Whether TLS or the token was rejected, so that retrying the same node is pointless. */
export function isAccessError(error: unknown): boolean {
  return error instanceof UntrustedError || error instanceof DeniedError;
}

/** Whether no node responded, for a reason that may be temporary. */
export function isUnreachable(error: unknown): boolean {
  return (
    error instanceof CommandError && error.exitCode === EXIT.unreachable && !isAccessError(error)
  );
}

export function isIndeterminate(error: unknown): error is CommandError & { exitCode: 4 } {
  return error instanceof CommandError && error.exitCode === EXIT.indeterminate;
}

/** For `catch`: returns a CommandError that a command may handle, and throws anything else. */
export function asFailure(error: unknown): CommandError {
  if (error instanceof CommandError && !(error instanceof OldReleaseError)) return error;
  throw error;
}

/**
 * For `catch`: ignores a ForbiddenError. Use it where the caller has a fallback for tokens that are
 * restricted to a prefix.
 */
export function ignoreForbidden(error: unknown): undefined {
  if (!(error instanceof ForbiddenError)) throw error;
}

/** For `catch`, if the reason of a CommandError does not matter. */
export function ignoreFailure(error: unknown): undefined {
  asFailure(error);
}
