/**
 * TLS, tokens and the secret of a local cluster. The command that starts the nodes has all their
 * files, so it looks at them as one of them and needs no token.
 */
import { connectTo, DialError, type Dialer } from "../../base/dial.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { HttpConnection, requestTo } from "../../base/http-connection.ts";
import { silentLogger as logger } from "../../base/log.ts";
import { withoutHttps } from "../../base/loopback.ts";
import { type Call, useTransport } from "../../cli/access/transport.ts";
import { UntrustedError } from "../../cli/call-errors.ts";
import type { SecuritySettings } from "../../config/settings.ts";
import { CertificateError, Certificates } from "../../security/certificates.ts";
import { SecureDialler } from "../../security/secure-dialler.ts";

/** Callers give up sooner, by their signal. */
const ANSWER_MS_MAX = 60_000;

export interface ClusterSecurity {
  /** Whether the nodes keep anybody out, or hide anything. */
  readonly guarded: boolean;
  readonly certificates: Certificates;
  readonly dialer: Dialer;
}

/** Holds for the rest of this process. Throws CommandError where the files can't be used. */
export function secureCluster(settings: SecuritySettings): ClusterSecurity {
  const { tls, requiresTls, tokensFile, peerSecrets } = settings;
  const certificates = openCertificates(settings);
  const secrets = peerSecrets ?? (tokensFile === undefined ? undefined : [""]);
  const material = () => certificates.material;
  const dialer = new SecureDialler({ material, requiresTls, secrets, logger });
  const guarded = tls.TLS_CERT !== undefined || secrets !== undefined;
  if (guarded) useTransport({ hasToken: false, send: (url, call) => send(dialer, url, call) });
  return { guarded, certificates, dialer };
}

function openCertificates({ tls }: SecuritySettings): Certificates {
  if (tls.TLS_CERT !== undefined && tls.TLS_CA === undefined) {
    throw new CommandError("TLS_CA is missing: name the authority of TLS_CERT.", EXIT.usage);
  }
  try {
    return new Certificates(tls, logger);
  } catch (error) {
    throw error instanceof CertificateError ? new CommandError(error.message, EXIT.usage) : error;
  }
}

/** On a connection of its own, as a node; a body is JSON text. */
async function send(dialer: Dialer, url: string, call: Call): Promise<Response> {
  const { method = "GET", body, signal } = call;
  const { origin, pathname, search } = new URL(withoutHttps(url));
  const socket = await dialer
    .open(origin, (tls) => connectTo(origin, signal, tls), signal)
    .catch((error: unknown) => {
      throw error instanceof DialError ? new UntrustedError(error.message) : error;
    });
  const connection = new HttpConnection(socket);
  const close = () => connection.close();
  signal.addEventListener("abort", close);
  const head = { method, path: pathname + search, headers: [] };
  const request = requestTo(origin, typeof body === "string" ? { ...head, body } : head);
  const exchange = await connection.exchange(request, ANSWER_MS_MAX);
  signal.removeEventListener("abort", close);
  close();
  if (exchange.kind === "answer") return new Response(exchange.body, { status: exchange.status });
  throw signal.reason ?? new Error(`${origin} closed the connection`);
}
