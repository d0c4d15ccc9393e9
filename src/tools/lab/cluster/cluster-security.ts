/**
 * TLS, tokens and the peer secret of a local cluster. The command has access to all of the nodes'
 * files, so it connects to them as a peer and needs no token.
 */

import { withoutHttps } from "#base/endpoints/loopback.ts";
import { silentLogger as logger } from "#base/logging/log.ts";
import { connectTo, DialError, type Dialer } from "#base/net/dial.ts";
import { HttpConnection } from "#base/net/http-connection.ts";
import { UsageError } from "#base/process/exit-code.ts";
import type { SecuritySettings } from "#server/config/settings.ts";
import { CertificateError, Certificates } from "#server/security/certificates.ts";
import { SecureDialer } from "#server/security/secure-dialer.ts";
import { UntrustedError } from "../../cli/nodes/errors.ts";
import { useTransport } from "../../cli/nodes/transport.ts";
import type { FetchOptions } from "../../client/exchange.ts";

/** The timeout of a request. Callers usually time out sooner, through their signal. */
const ANSWER_MS_MAX = 60_000;

export interface ClusterSecurity {
  /** Whether the nodes use TLS, tokens or a peer secret. */
  readonly guarded: boolean;
  readonly certificates: Certificates;
  readonly dialer: Dialer;
}

/**
 * Configures the transport for the whole process. Throws CommandError if the files are unusable.
 */
export function secureCluster(settings: SecuritySettings): ClusterSecurity {
  const { tls, requiresTls, peerSecrets: secrets } = settings;
  const certificates = openCertificates(settings);
  const material = () => certificates.material;
  const dialer = new SecureDialer({ material, requiresTls, secrets, logger });
  const guarded = tls.TLS_CERT !== undefined || secrets !== undefined;
  if (guarded) useTransport({ hasToken: false, send: (...all) => send(dialer, ...all) });
  return { guarded, certificates, dialer };
}

function openCertificates({ tls }: SecuritySettings): Certificates {
  if (tls.TLS_CERT !== undefined && tls.TLS_CA === undefined) {
    throw new UsageError("Set TLS_CA to the CA certificate that signed TLS_CERT.");
  }
  try {
    return new Certificates(tls, logger);
  } catch (error) {
    throw error instanceof CertificateError ? new UsageError(error.message) : error;
  }
}

/** Sends one request as a peer, on a new connection. The body must be a JSON string. */
async function send(dialer: Dialer, url: string, options: FetchOptions): Promise<Response> {
  const { method = "GET", body, signal } = options;
  const { origin, pathname, search } = new URL(withoutHttps(url));
  const socket = await dialer
    .open(origin, (tls) => connectTo(origin, signal, tls), signal)
    .catch((error: unknown) => {
      throw error instanceof DialError ? new UntrustedError(error.message) : error;
    });
  const connection = new HttpConnection(socket, origin);
  const close = () => connection.close();
  signal.addEventListener("abort", close);
  const head = { method, path: pathname + search };
  const request = typeof body === "string" ? { ...head, body } : head;
  const exchange = await connection.exchange(request, ANSWER_MS_MAX);
  signal.removeEventListener("abort", close);
  close();
  if (exchange.kind === "answer") return new Response(exchange.body, { status: exchange.status });
  throw signal.reason ?? new Error(`${origin} closed the connection`);
}
