/** The settings of TLS, tokens and the secret: what goes together, and what they leave open. */
import { readFileSync } from "node:fs";
import { parseSecrets } from "./secret.ts";
import { NotAllowed, SettingError } from "./setting.ts";
import type { CommonSettings, SecuritySettings } from "./settings.ts";
import type { Parsed } from "./table.ts";

/** Who has seen one handshake can try out shorter secrets at home. */
const SECRET_LENGTH_LEAST = 16;

const PATHS = ["TLS_CERT", "TLS_KEY", "TLS_CA", "TLS_CLIENT_CA"] as const;

/** The first means nothing without the second. */
const NEEDS = [
  ["TLS_CERT", "TLS_KEY"],
  ["TLS_KEY", "TLS_CERT"],
  ["TLS_CLIENT_CA", "TLS_CERT"],
  ["TLS_LINKS", "TLS_CA"],
] as const;

/** Throws SettingError where they do not go together. */
export function resolveSecurity(parsed: Parsed): SecuritySettings {
  for (const [given, needed] of NEEDS) {
    if (parsed[given] === undefined || parsed[needed] !== undefined) continue;
    throw new SettingError(`${needed} is missing: set it too, or leave ${given} out.`);
  }
  const { TLS_CERT, TLS_CA, TLS_LINKS, FOLLOWERS = [], MEMBERS, CONTROLLER } = parsed;
  const dials = FOLLOWERS.length > 0 || MEMBERS !== undefined || CONTROLLER !== undefined;
  if (TLS_CERT !== undefined && TLS_CA === undefined && dials) {
    throw new SettingError(
      "TLS_CA is missing: name the file of the private authority that has signed the nodes' " +
        "certificates; kvnode certificates makes one.",
    );
  }
  return {
    tls: Object.fromEntries(PATHS.flatMap((name) => (parsed[name] ? [[name, parsed[name]]] : []))),
    requiresTls: TLS_LINKS === undefined ? TLS_CERT !== undefined : TLS_LINKS === "required",
    tokensFile: parsed.TOKENS_FILE,
    peerSecrets: secretsOf(parsed),
    peerSecretFile: parsed.PEER_SECRET_FILE,
  };
}

/** Errors do not repeat the path: a secret may have been put in its place. */
function secretsOf({ PEER_SECRET: given, PEER_SECRET_FILE: path }: Parsed) {
  if (path === undefined) return given;
  if (given !== undefined) {
    throw new SettingError("PEER_SECRET and PEER_SECRET_FILE mean the same setting: give one.");
  }
  try {
    return parseSecrets(readFileSync(path, "utf8"));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new SettingError(
      error instanceof NotAllowed
        ? `What PEER_SECRET_FILE holds is not allowed: ${error.message}.`
        : `PEER_SECRET_FILE can't be read (${code}): check its path and who may read it.`,
    );
  }
}

/** A sentence for each way in that these settings leave to strangers. */
export function whatIsOpen({ host, security }: CommonSettings): string[] {
  const { tls, requiresTls, tokensFile, peerSecrets: secrets } = security;
  const isReachable = !/^(localhost|127\.[\d.]+|::1)$/i.test(host);
  const hasTokens = tokensFile !== undefined;
  const hasTls = tls.TLS_CERT !== undefined;
  const sentences = [
    [
      isReachable && !hasTokens && tls.TLS_CLIENT_CA === undefined,
      "This node is open to all who reach it: set TOKENS_FILE, PEER_SECRET and TLS_CERT " +
        "(docs/security.md), or HOST=127.0.0.1.",
    ],
    [
      hasTokens && secrets === undefined,
      "/peer is open, and whoever poses as a node there needs no token: set PEER_SECRET.",
    ],
    [
      secrets?.includes(""),
      "PEER_SECRET also admits nodes without one: take its comma away once all have it.",
    ],
    [
      secrets?.some(({ length }) => length > 0 && length < SECRET_LENGTH_LEAST),
      "PEER_SECRET is short enough to be guessed: take what openssl rand -hex 32 prints.",
    ],
    [
      isReachable && hasTokens && !hasTls,
      "Tokens cross the network as plain text: set TLS_CERT and TLS_KEY.",
    ],
    [
      hasTls && !requiresTls,
      "Links may be plain text: leave TLS_LINKS out once all nodes have certificates.",
    ],
  ] as const;
  return sentences.flatMap(([holds, sentence]) => (holds ? sentence : []));
}
