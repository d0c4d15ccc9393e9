/** Validates the settings for TLS, logins and the peer secret, and reports what they leave open. */
import { hash, randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { hostnameOf, isLoopbackHost } from "#base/endpoints/loopback.ts";
import { named } from "#base/text/terms.ts";
import { parseSecrets } from "./paths.ts";
import type { Role } from "./row.ts";
import { NotAllowed, SettingError } from "./setting.ts";
import type { CommonSettings, SecuritySettings, User } from "./settings.ts";
import type { Parsed } from "./values.ts";

/**
 * The least length of a safe peer secret. An attacker who has captured one handshake can
 * brute-force a shorter one offline.
 */
export const SECRET_LENGTH_LEAST = 16;

const PATHS = ["TLS_CERT", "TLS_KEY", "TLS_CA", "TLS_CLIENT_CA"] as const;

/** In each pair, the first setting requires the second. */
const NEEDS = [
  ["TLS_CERT", "TLS_KEY"],
  ["TLS_KEY", "TLS_CERT"],
  ["TLS_CLIENT_CA", "TLS_CERT"],
  ["TLS_LINKS", "TLS_CA"],
] as const;

export function resolveSecurity(parsed: Parsed, role: Role): SecuritySettings {
  for (const [given, needed] of NEEDS) {
    if (parsed[given] === undefined || parsed[needed] !== undefined) continue;
    throw new SettingError(`${named(needed)} is missing: set it too, or remove ${named(given)}.`);
  }
  const { TLS_CERT, TLS_CA, TLS_LINKS, FOLLOWERS = [], MEMBERS, CONTROLLER } = parsed;
  const dials = FOLLOWERS.length > 0 || (MEMBERS ?? CONTROLLER ?? parsed.CONTROLLER_STORE);
  if (TLS_CERT !== undefined && TLS_CA === undefined && dials) {
    throw new SettingError(
      `${named("TLS_CA")} is missing: set it to the certificate file of the private CA that ` +
        "signed the nodes' certificates; kvnode certificates creates one.",
    );
  }
  const { REQUIREPASS: password, TOKENS_FILE: tokensFile } = parsed;
  if (password !== undefined && tokensFile !== undefined) {
    throw new SettingError(
      `${named("REQUIREPASS")} and ${named("TOKENS_FILE")} are both set: set only one.`,
    );
  }
  const secrets = secretsOf(parsed);
  const isMember = role !== "leader" || Boolean(dials);
  const hasLogins = (password ?? tokensFile) !== undefined;
  const hasCredentials = hasLogins || parsed.TLS_CLIENT_CA !== undefined;
  const logins = password === undefined ? "tokens" : "a password";
  return {
    tls: Object.fromEntries(PATHS.flatMap((name) => (parsed[name] ? [[name, parsed[name]]] : []))),
    tlsPolicy: {},
    requiresTls: TLS_LINKS === undefined ? TLS_CERT !== undefined : TLS_LINKS === "required",
    tokensFile,
    credentials: password === undefined ? "token" : "password",
    users: password === undefined ? undefined : [defaultUser([hash("sha256", password)])],
    hasCredentials,
    isOpen: !hasCredentials && parsed.HOST !== undefined && !isLoopbackHost(parsed.HOST),
    hostNames: hostNamesOf(parsed),
    peerSecrets: hasLogins ? secretsBeside(logins, secrets, isMember) : secrets,
  };
}

function hostNamesOf(parsed: Parsed): string[] {
  const { ALLOWED_HOSTS = [], HOST, ADDRESS, REDIS_ADDRESS } = parsed;
  const { FOLLOWERS, MEMBERS, CONTROLLER, WORKERS } = parsed;
  const redis = REDIS_ADDRESS && `http://${REDIS_ADDRESS}`;
  const urls = [ADDRESS, redis, FOLLOWERS, MEMBERS, CONTROLLER, WORKERS].flat();
  return [...ALLOWED_HOSTS, HOST ?? [], urls.flatMap((url) => (url ? hostnameOf(url) : []))].flat();
}

export function defaultUser(hashes: User["hashes"]): User {
  return { name: "default", role: "admin", prefix: "", hashes };
}

type Secrets = SecuritySettings["peerSecrets"];

/**
 * Returns the peer secrets of a node whose clients log in. Such a node always needs a secret:
 * anyone who can pose as a node can read and write everything without logging in.
 */
export function secretsBeside(
  logins: "tokens" | "a password",
  secrets: Secrets,
  isMember: boolean,
): Secrets {
  if (isStrict(secrets)) return secrets;
  if (isMember) throw needsPeerSecret(`with ${logins}`);
  // A node without peers gets a secret that nobody knows, which closes the endpoints for peers.
  return [randomBytes(32).toString("hex")];
}

/** Whether nodes without a secret are rejected. */
export function isStrict(secrets: Secrets): boolean {
  return secrets !== undefined && !secrets.includes("");
}

export function needsPeerSecret(kind: string): SettingError {
  return new SettingError(
    `A member ${kind} must be able to tell other nodes from clients: set the same ` +
      `${named("PEER_SECRET")}, without a trailing comma, on all of them.`,
  );
}

/**
 * Returns the peer secrets from PEER_SECRET or PEER_SECRET_FILE. Errors omit the path, in case the
 * user set it to the secret itself by mistake.
 */
function secretsOf({ PEER_SECRET: given, PEER_SECRET_FILE: path }: Parsed) {
  if (path === undefined) return given;
  if (given !== undefined) {
    throw new SettingError(
      `${named("PEER_SECRET")} and ${named("PEER_SECRET_FILE")} are both set: set only one.`,
    );
  }
  try {
    return parseSecrets(readFileSync(path, "utf8"));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new SettingError(
      error instanceof NotAllowed
        ? `${named("PEER_SECRET_FILE")} has invalid contents: ${error.message}.`
        : `${named("PEER_SECRET_FILE")} can't be read (${code}): check its path and permissions.`,
    );
  }
}

/** Returns one warning for each security gap that these settings leave. */
export function securityWarnings({ host, security, opensHttp }: CommonSettings): string[] {
  const { tls, requiresTls, tokensFile, peerSecrets: secrets } = security;
  const isReachable = opensHttp && !isLoopbackHost(host);
  const protection =
    security.credentials === "password"
      ? "set requirepass, or bind 127.0.0.1"
      : `set ${named("REQUIREPASS")} or ${named("TOKENS_FILE")} ` +
        `(docs/operate/security.md), or ${named("HOST")}=127.0.0.1`;
  const hasTokens = tokensFile !== undefined;
  const hasTls = tls.TLS_CERT !== undefined;
  const sentences = [
    [security.isOpen, `This node is open to anyone who can reach it: ${protection}.`],
    [
      secrets?.includes(""),
      `${named("PEER_SECRET")} also admits nodes without a secret: remove its comma once every ` +
        "node has the secret.",
    ],
    [
      secrets?.some(({ length }) => length > 0 && length < SECRET_LENGTH_LEAST),
      `${named("PEER_SECRET")} is short enough to be guessed: generate one with openssl rand ` +
        "-hex 32.",
    ],
    [
      isReachable && hasTokens && !hasTls,
      `Tokens cross the network as plain text: set ${named("TLS_CERT")} and ${named("TLS_KEY")}.`,
    ],
    [
      hasTls && !requiresTls,
      `Links between nodes may be unencrypted: remove ${named("TLS_LINKS")} once all nodes have ` +
        "certificates.",
    ],
  ] as const;
  return sentences.flatMap(([holds, sentence]) => (holds ? sentence : []));
}
