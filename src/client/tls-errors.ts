/** Finds out whether a request failed for TLS, in which case no node has read it. */
import { causesOf, KvnodeError } from "./errors.ts";
import type { Transport } from "./transport.ts";

const PLAIN = /WRONG_VERSION_NUMBER|wrong version number|InvalidContentType/;
const NO_TLS = "does not speak TLS; write http://, or give the node TLS_CERT and TLS_KEY";
const WANTS_CERTIFICATE =
  "wants a client certificate; give a valid one of its TLS_CLIENT_CA as tls.cert and tls.key";

/** The codes of Node and Bun, and the words of Deno; the first that fits counts. */
const CERTIFICATE_FAULTS = [
  [
    /ALERT_(CERTIFICATE|BAD_CERTIFICATE|UNKNOWN_CA)|alert: (Certificate|BadCertificate|UnknownCA)/,
    WANTS_CERTIFICATE,
  ],
  [
    /CERT_HAS_EXPIRED|certificate: (Expired|certificate expired)/,
    "has a certificate that has expired, or its CA has; renew it, or check this machine's clock",
  ],
  [
    /CERT_NOT_YET_VALID|NotValidYet|certificate not valid yet/,
    "has a certificate that is not valid yet; check this machine's clock",
  ],
  [
    /ALTNAME|HOSTNAME_MISMATCH|NotValidForName|certificate not valid for name/,
    "has a certificate for another name; use a name that is in it, or make a new one",
  ],
  [
    /INVALID_PURPOSE/,
    "has a certificate that is not for servers; give it one with serverAuth, issued by a CA",
  ],
  [
    /PATH_LENGTH|CHAIN_TOO_LONG|CONSTRAINT_TYPE|_VIOLATION|CRITICAL_EXTENSION|\bUNSPECIFIED\b/,
    "has an invalid certificate chain; find the faulty certificate with openssl verify",
  ],
  [
    /SELF_SIGNED|_ISSUER|_SIGNATURE|CERT_UNTRUSTED|INVALID_CA|UnknownIssuer|BadSignature/,
    "has a certificate of an unknown authority; give that authority's certificate as tls.ca, " +
      "followed by the other CA certificates of the chain",
  ],
] as const;

interface Attempt {
  readonly transport: Transport;
  readonly node: string;
  readonly signal: AbortSignal;
}

/** The error `tls_failed` for what `fetch` threw; undefined where it is not known to be one. */
export async function tlsErrorOf(thrown: unknown, attempt: Attempt) {
  const fault = certificateFault(thrown) ?? (await probedFault(thrown, attempt));
  if (fault === undefined) return undefined;
  const message = `${attempt.node} ${fault}.`;
  return new KvnodeError({ code: "tls_failed", message, outcome: "refused" });
}

/** A node closes on a bad client certificate without an alert, just as one that crashes does. */
export function withTlsHint(error: KvnodeError, { transport, node }: Attempt): KvnodeError {
  if (!transport.showsCertificate || transport.hasAnswered(node)) return error;
  const message = `${error.message} Check that tls.cert is valid and signed by its TLS_CLIENT_CA.`;
  return new KvnodeError({ code: error.code, outcome: error.outcome, message });
}

function certificateFault(thrown: unknown): string | undefined {
  const words = wordsOf(thrown);
  return CERTIFICATE_FAULTS.find(([signs]) => signs.test(words))?.[1];
}

async function probedFault(thrown: unknown, attempt: Attempt) {
  const { transport, node, signal } = attempt;
  // Where all has fitted before, the request may have arrived.
  if (transport.hasAnswered(node) || signal.aborted) return undefined;
  if (!node.startsWith("https:")) return await faultOfHttp(attempt);
  return PLAIN.test(wordsOf(thrown)) ? NO_TLS : await faultOfHttps(attempt);
}

async function faultOfHttps({ transport, node, signal }: Attempt) {
  // The alert of a node that closes while a body is sent may be lost.
  const again = await transport.probe(node, signal);
  const fault = certificateFault(again);
  if (fault !== undefined || !/EPROTO/.test(wordsOf(again))) return fault;
  // Bun has this one code for a plain port and for a refused client certificate.
  const { hostname, port } = new URL(node);
  const plain = await transport.probe(`http://${hostname}:${port || 443}`, signal);
  return plain === undefined ? NO_TLS : `ends the TLS handshake, and probably ${WANTS_CERTIFICATE}`;
}

async function faultOfHttp({ transport, node, signal }: Attempt) {
  // Without a port the other scheme would lead to another server.
  if (new URL(node).port === "") return undefined;
  // A TLS port closes on plain HTTP without a word, so only trying both tells.
  const secure = await transport.probe(node.replace("http", "https"), signal);
  if (secure !== undefined && certificateFault(secure) === undefined) return undefined;
  const plain = await transport.probe(node, signal);
  return plain === undefined ? undefined : "speaks only TLS; write https://";
}

/** Without URLs: a key in one could look like a code. */
function wordsOf(thrown: unknown): string {
  const words = causesOf(thrown).map(({ code, message }) => `${code} ${message}`);
  return words.join(" ").replace(/https?:\/\/\S+/g, "");
}
