/**
 * The tokens file: a line for each token, with name, role, key prefix and hash. Tokens are 256
 * random bits, so a plain SHA-256 keeps them as safe as a slow hash keeps a password.
 */
import { hash, randomBytes } from "node:crypto";

/** Each includes those before it. */
export const TOKEN_ROLES = ["read", "write", "admin"] as const;

export type TokenRole = (typeof TOKEN_ROLES)[number];

export interface TokenLine {
  readonly name: string;
  readonly role: TokenRole;
  /** Its keys begin so; empty: it is for the whole store. */
  readonly prefix: string;
  /** `sha256:` and 64 hexadecimal digits. */
  readonly hash: string;
}

/** The first line of a new file. With it a file without tokens differs from one that is cut off. */
export const TOKENS_HEADING = "# kvnode tokens: name, role, key prefix (* for all keys), hash";

/** What is wrong with a tokens file. It quotes nothing: somebody may have put a token there. */
export class TokensFileError extends Error {}

const NAME = /^[A-Za-z0-9._-]{1,64}$/;
const LINE = /^(\S+)\s+(\S+)\s+("(?:[^"\\]|\\.)*"|\S+)\s+(\S+)(?:\s+#.*)?$/;
const HASH = /^sha256:[\da-f]{64}$/;
const BARE_PREFIX = /^[^\s"'*\p{C}]+$/u;

/** A new token; its first letters let scanners for leaked secrets know it. */
export function createToken(): string {
  return `kvn_${randomBytes(32).toString("base64url")}`;
}

/** What the file keeps of a token. */
export function hashOfToken(token: string): string {
  return `sha256:${hash("sha256", token)}`;
}

/** Whether the first role may do what the second may. */
export function includesRole(role: TokenRole, needed: TokenRole): boolean {
  return TOKEN_ROLES.indexOf(role) >= TOKEN_ROLES.indexOf(needed);
}

/** One line of the file, without its end. */
export function formatTokenLine({ name, role, prefix, hash }: TokenLine): string {
  const written = BARE_PREFIX.test(prefix) ? prefix : JSON.stringify(prefix);
  return `${name} ${role} ${prefix === "" ? "*" : written} ${hash}`;
}

/** Every token of a file; throws TokensFileError for the first line that is wrong. */
export function parseTokens(text: string): TokenLine[] {
  const tokens: TokenLine[] = [];
  const seen = new Set<string>();
  for (const [index, written] of text.split(/\r\n?|\n/).entries()) {
    const line = written.trim();
    if (line === "" || line.startsWith("#")) continue;
    const wrong = (what: string) => new TokensFileError(`line ${index + 1} ${what}`);
    const token = parseLine(line, wrong);
    if (seen.has(token.name) || seen.has(token.hash)) {
      throw wrong("has the name or the hash of an earlier one: take one of them out");
    }
    seen.add(token.name).add(token.hash);
    tokens.push(token);
  }
  return tokens;
}

function parseLine(line: string, wrong: (what: string) => Error): TokenLine {
  if (/[\0\ufffd]/.test(line)) throw wrong("is not UTF-8: save the file as UTF-8");
  const [, name, word, written = "", hash = ""] = LINE.exec(line) ?? [];
  if (name === undefined) {
    throw wrong("must have name, role, prefix and hash, as kvnode token create writes them");
  }
  if (!NAME.test(name)) throw wrong("needs a name of letters, digits, dots, - and _");
  const role = TOKEN_ROLES.find((each) => each === word);
  if (role === undefined) throw wrong("needs one of the roles read, write and admin");
  const prefix = parsePrefix(written);
  if (prefix === undefined) {
    throw wrong('needs as its prefix * alone, app/ without a star, or a text in "quotes"');
  }
  if (!HASH.test(hash)) throw wrong("must end in sha256: and 64 digits, not in the token itself");
  return { name, role, prefix, hash };
}

function parsePrefix(written: string): string | undefined {
  if (written === "*") return "";
  if (!written.startsWith('"')) return BARE_PREFIX.test(written) ? written : undefined;
  try {
    const prefix: string = JSON.parse(written);
    return prefix.isWellFormed() ? prefix : undefined;
  } catch {
    return undefined;
  }
}
