/**
 * Explains failed requests to S3. A message quotes only the server's error code, because the rest
 * of a response, like the runtime's errors, may repeat the signed request.
 */
import { tlsFailureOf } from "#base/net/tls-failure.ts";
import { CommandError, EXIT, type ExitCode } from "#base/process/exit-code.ts";

/** Stands for the code of a request that timed out. */
export const SILENT = "Silent";

export class S3Failure extends Error {
  /** An error code of S3 or of the runtime, or else the HTTP status. */
  readonly code: string;

  constructor(code: string) {
    super(code);
    this.code = code;
  }

  static of(status: number, body: string): S3Failure {
    return new S3Failure(/<Code>(\w{1,64})<\/Code>/.exec(body)?.[1] ?? String(status));
  }
}

interface Cause {
  readonly codes: RegExp;
  /** SERVER stands for the endpoint. */
  readonly text: string;
  readonly exitCode?: ExitCode;
}

const KEYS = "S3_ACCESS_KEY_ID and S3_SECRET_ACCESS_KEY";

/** The server is there, and a later attempt may succeed. */
const OVERLOADED: Cause = {
  codes: new RegExp(
    "^(40[89]|429|50[0234]|SlowDown\\w*|ServiceUnavailable|InternalError|RequestTimeout|" +
      "TooManyRequests|ConditionalRequestConflict|OperationAborted|BadDigest|IncompleteBody|" +
      "XMinioServerNotInitialized|UnknownError)$",
  ),
  text: "SERVER keeps failing (CODE); check the server, or try again later",
  exitCode: EXIT.unreachable,
};

/** The first match applies. The default exit code is that of a wrong setting. */
const CAUSES: readonly Cause[] = [
  OVERLOADED,
  { codes: /MISSING_CREDENTIALS/, text: `there are no credentials; set ${KEYS}` },
  { codes: /INVALID_ENDPOINT|INVALID_URL/, text: "S3_ENDPOINT is not a URL; correct it" },
  { codes: /INVALID_PATH|KeyTooLong/, text: "the name is too long; use a shorter one" },
  {
    codes: /^(InvalidAccessKeyId|SignatureDoesNotMatch)$/,
    text: `SERVER rejects the credentials (CODE); check ${KEYS}, S3_ENDPOINT and S3_REGION`,
  },
  {
    codes: /Token/,
    text: "SERVER rejects S3_SESSION_TOKEN (CODE); renew the credentials",
  },
  {
    codes: /^(40[13]|AccessDenied|AllAccessDisabled)$/,
    text:
      "SERVER denies access; allow these credentials to list the bucket, and to read, write " +
      "and delete its objects as needed",
  },
  {
    codes: /^RequestTimeTooSkewed$/,
    text: "the clocks of this machine and of SERVER differ too much; correct the wrong one",
  },
  {
    codes: /^(NoSuchBucket|InvalidBucketName)$/,
    text: "SERVER has no such bucket; create it, or check its name and S3_ENDPOINT",
  },
  {
    codes: /^30\d$|Redirect|^Authorization\w+(Malformed|Error)$|Region|LocationConstraint/,
    text: "the bucket is not in the region of SERVER (CODE); set S3_REGION and S3_ENDPOINT",
  },
  {
    codes: /^507$|Quota|StorageFull|InsufficientStorage/,
    text: "SERVER has no room (CODE); free some space or raise the quota",
    exitCode: EXIT.no,
  },
  {
    codes: /^PreconditionFailed$/,
    text: "it was replaced while it was read; run the command again",
    exitCode: EXIT.no,
  },
  {
    codes: /^(\d+|NoSuchKey|InvalidResponse|Malformed_HTTP_Response)$/,
    text: "SERVER does not respond like an S3 server (CODE); check S3_ENDPOINT",
  },
  {
    codes: /^(EPROTO|TLSHandshakeFailed)$/,
    text: "the TLS handshake with SERVER failed; if it has no TLS, begin S3_ENDPOINT with http://",
  },
];

const UNTRUSTED: Omit<Cause, "codes"> = {
  text:
    "the certificate of SERVER is not trusted (CODE); check S3_ENDPOINT, or name the file of " +
    "its CA in NODE_EXTRA_CA_CERTS",
};

const DISCONNECTED: Cause = {
  codes: /^(E[A-Z_]+|DNS_\w+|Connection\w+|FailedToOpenSocket|Timeout|Silent)$/,
  text: "SERVER does not respond (CODE); check the server, the network and S3_ENDPOINT",
  exitCode: EXIT.unreachable,
};

const REFUSED: Omit<Cause, "codes"> = {
  text: "SERVER refuses the request (CODE); look that code up in the server's manual",
  exitCode: EXIT.no,
};

/** For an error that `explain` has returned. */
export function hasS3Code(error: unknown, codes: readonly string[]): boolean {
  return codes.includes(codeOf((error as Error).cause));
}

function codeOf(error: unknown): string {
  return String((error as { code?: unknown } | null)?.code);
}

function causeOf(error: unknown): Omit<Cause, "codes"> {
  const code = codeOf(error);
  const known = CAUSES.find(({ codes }) => codes.test(code));
  if (known !== undefined) return known;
  if (tlsFailureOf(error) !== undefined) return UNTRUSTED;
  // `fetch` rejects with a TypeError for every failure of the network.
  return DISCONNECTED.codes.test(code) || error instanceof TypeError ? DISCONNECTED : REFUSED;
}

export function isTransient(error: unknown): boolean {
  return !(error instanceof CommandError) && causeOf(error).exitCode === EXIT.unreachable;
}

export function isOverloaded(error: unknown): boolean {
  return causeOf(error) === OVERLOADED;
}

/** `action` completes "Can't". */
export function explain(error: unknown, action: string, server: string): CommandError {
  if (error instanceof CommandError) return error;
  const { text, exitCode = EXIT.usage } = causeOf(error);
  const code = codeOf(error);
  const shown = code === SILENT ? "timed out" : code.replace(/^\d+$/, "status $&");
  const reason = text.replace(/SERVER|CODE/g, (word) => (word === "CODE" ? shown : server));
  return new CommandError(`Can't ${action}: ${reason}.`, exitCode, { cause: new S3Failure(code) });
}
