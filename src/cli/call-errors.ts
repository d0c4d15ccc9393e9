/** The failures of a call that commands tell apart. */
import { CommandError, EXIT } from "../base/exit-code.ts";

/** There was no connection, so that nothing was sent. */
export class NeverSentError extends CommandError {
  constructor(message: string) {
    super(message, EXIT.unreachable);
  }
}

/** A host's name is unknown here; where the nodes run it may mean one of them. */
export class UnknownHostError extends NeverSentError {}

/** The two ends do not agree on TLS. */
export class UntrustedError extends NeverSentError {
  /** `why` is half a sentence. */
  constructor(why: string) {
    super(`Nothing was done, since ${why}.`);
  }
}

/** A node does not take the token, or misses one. */
export class DeniedError extends CommandError {
  constructor(message: string) {
    super(message, EXIT.no);
  }
}

/** The token is good, but not for this call. */
export class ForbiddenError extends DeniedError {}

/** Whether another try at that node would end the same until a person has changed something. */
export function isShutOut(error: unknown): error is CommandError {
  return error instanceof UntrustedError || error instanceof DeniedError;
}
