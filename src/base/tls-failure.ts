/** Why a TLS connection did not come about, in words that say what to do. */
import { hostnameOf } from "./loopback.ts";

/** By the runtime's codes; the first that fits counts. */
const FAILURES = [
  ["plain", /WRONG_VERSION_NUMBER|^EPROTO$/],
  ["client", /ALERT_(CERTIFICATE|BAD_CERTIFICATE|UNKNOWN_CA)/],
  ["expired", /CERT_HAS_EXPIRED/],
  ["early", /CERT_NOT_YET_VALID/],
  ["name", /ALTNAME|HOSTNAME_MISMATCH/],
  ["purpose", /INVALID_PURPOSE/],
  ["authority", /SELF_SIGNED|ISSUER|_SIGNATURE|UNTRUSTED|INVALID_CA/],
] as const;

export type TlsFailure = (typeof FAILURES)[number][0];

/** Undefined where the error is none of TLS. */
export function tlsFailureOf(error: unknown): TlsFailure | undefined {
  const code = String((error as { code?: unknown } | null)?.code);
  return FAILURES.find(([, codes]) => codes.test(code))?.[0];
}

/** Half a sentence; `setting` is the variable or flag that names the authority here. */
export function whyUntrusted(
  failure: Exclude<TlsFailure, "plain">,
  url: string,
  setting: string,
): string {
  const { host } = new URL(url);
  const its = `the certificate of ${host}`;
  return {
    client: `${host} wants a client certificate: show one that its TLS_CLIENT_CA has signed`,
    expired: `${its} has expired: renew it, or check this machine's clock`,
    early: `${its} is not valid yet: check this machine's clock`,
    name: `${its} is not for the name ${hostnameOf(url)}: use a name in it, or make a new one`,
    purpose: `${its} is not for servers: give that node one with serverAuth`,
    authority: `${its} is signed by an unknown authority: name that one's file by ${setting}`,
  }[failure];
}
