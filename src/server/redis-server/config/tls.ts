/** Turns the TLS directives into settings, and warns of each that the runtime can't apply. */

import { X509Certificate } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { createSecureContext } from "node:tls";
import { attempt, succeeds } from "#base/attempt.ts";
import type { TlsPolicy } from "#base/endpoints/tls-policy.ts";
import { tolerating, UNREADABLE } from "#base/tolerate.ts";
import { SettingError } from "../../config/setting.ts";
import type { Parsed } from "../../config/values.ts";
import { type RedisConfig, reading } from "./read.ts";
import { quotePath } from "./syntax.ts";
import type { Variables } from "./variables.ts";

type Values = RedisConfig["values"];

/** The TLS 1.3 cipher suites that the runtime always offers. They can't be configured. */
const SUITES = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];
/** OpenSSL's names for groups of ciphers that the runtime lacks, or defines differently. */
const CIPHER_GROUPS = new Map([
  ["CBC", "SHA1"],
  ["SSLv3", "kRSA+SHA1"],
  ["TLSv1", "ECDHE+SHA1"],
  ["TLSv1.0", "ECDHE+SHA1"],
]);
/** In a directory, OpenSSL finds only the certificates that are named by their hashes. */
const HASHED_NAME = /^[\da-f]{8}\.\d+$/;

export function tlsFilesOf(values: Values, own: Variables, isMember: boolean): Parsed {
  const path = (name: `tls-${"cert" | "key" | "ca-cert"}-file`, otherwise = "") => {
    if (values[name]) return resolve(values.dir, values[name]);
    throw new SettingError(`tls-port needs ${name}: set it to a PEM file${otherwise}.`);
  };
  const tls: Parsed = { TLS_CERT: path("tls-cert-file"), TLS_KEY: path("tls-key-file") };
  const hasOnlyDirectory = values["tls-ca-cert-dir"] && !values["tls-ca-cert-file"];
  if (clientCheckOf(values, own) !== "no" && !hasOnlyDirectory) {
    tls.TLS_CLIENT_CA = path("tls-ca-cert-file", ", or set tls-auth-clients to no");
  }
  if (isMember && values["tls-ca-cert-file"]) tls.TLS_CA = path("tls-ca-cert-file");
  return tls;
}

/**
 * Returns the effective `tls-auth-clients`. `optional` is dropped if KVNODE_TLS_CLIENT_CA is set,
 * because that variable makes its own, stricter check.
 */
function clientCheckOf({ "tls-auth-clients": check = "yes" }: Values, own: Variables) {
  return check === "optional" && own.TLS_CLIENT_CA !== undefined ? "no" : check;
}

export function tlsPolicyOf(values: Values, own: Variables, notes: string[]): TlsPolicy {
  if (!values["tls-port"]) return {};
  const check = clientCheckOf(values, own);
  return {
    ...protocolsOf(values, notes),
    prefersOwnCiphers: values["tls-prefer-server-ciphers"] ?? false,
    forgetsSessions: values["tls-session-caching"] === false,
    isCertificateOptional: check === "optional",
    clientAuthorities: check === "no" ? undefined : authoritiesOf(values),
  };
}

function protocolsOf(values: Values, notes: string[]): TlsPolicy {
  const { "tls-protocols": named, "tls-ciphers": list, "tls-ciphersuites": suites } = values;
  const allows = (version: string) => named?.includes(`tlsv${version}`) ?? true;
  if (named?.some((name) => name < "tlsv1.2")) {
    notes.push("tls-protocols can't enable TLS 1.0 or 1.1: upgrade the clients that need them.");
  }
  const excluded = suites ? SUITES.filter((suite) => !suites.includes(suite)) : [];
  if (allows("1.3") && excluded.length > 0) {
    notes.push(
      `tls-ciphersuites has no effect, so clients may also use ${excluded.join(" and ")}: to ` +
        "restrict the ciphers, set tls-protocols to TLSv1.2, and use tls-ciphers.",
    );
  }
  if (list?.includes("@SECLEVEL")) {
    notes.push("@SECLEVEL in tls-ciphers has no effect: name the allowed ciphers instead.");
  }
  const ciphers = list && allows("1.2") ? toRuntimeCiphers(list) : undefined;
  if (ciphers === undefined || succeeds(() => createSecureContext({ ciphers }))) {
    return { refusesTls12: !allows("1.2"), refusesTls13: !allows("1.3"), ciphers };
  }
  const unusable =
    "tls-ciphers allows no cipher that kvnode has, so no client can use TLS 1.2: add " +
    "ECDHE+AESGCM to it.";
  if (!allows("1.3")) throw new SettingError(unusable);
  notes.push(unusable);
  return { refusesTls12: true };
}

/**
 * Translates a cipher list from OpenSSL, which Redis uses, to the runtime's BoringSSL, which
 * silently skips names that it does not know.
 */
function toRuntimeCiphers(list: string): string {
  const rules = list
    .replace(/@SECLEVEL=\d|\bTLS_\w+/g, "")
    .replace(/\w[\w.-]*/g, (name) => CIPHER_GROUPS.get(name) ?? name);
  // Redis's OpenSSL is built without 3DES, so the same list must not enable it here.
  return `${rules}:!3DES`;
}

/** The certificates in `tls-ca-cert-dir`. */
function authoritiesOf(values: Values): string | undefined {
  if (!values["tls-ca-cert-dir"]) return undefined;
  const directory = resolve(values.dir, values["tls-ca-cert-dir"]);
  // OpenSSL skips what it can't open, such as the link to a certificate that was removed.
  const ifReadable = <T>(path: string, read: (path: string) => T) =>
    reading(path, () => tolerating(UNREADABLE, () => read(path)));
  const certificates = (ifReadable(directory, (path) => readdirSync(path)) ?? [])
    .filter((name) => HASHED_NAME.test(name))
    .map((name) => ifReadable(resolve(directory, name), (path) => readFileSync(path)))
    .map((bytes) => bytes && attempt(() => new X509Certificate(bytes)))
    .filter((certificate) => certificate !== undefined);
  if (certificates.length > 0) return certificates.join("\n");
  if (values["tls-ca-cert-file"]) return undefined;
  throw new SettingError(
    `tls-ca-cert-dir ${quotePath(directory)} has no readable certificate under its hash: run ` +
      "openssl rehash on it, or set tls-ca-cert-file.",
  );
}
