/** Reads the token from an `Authorization` header: Bearer, or Basic with the token as password. */
import type { Token, Tokens } from "../../security/tokens.ts";

/** Size of the header cache. With Basic, many different headers can carry the same token. */
const KNOWN_MAX = 1_024;

/** Returns a lookup that caches tokens by header, so that a repeated header is hashed only once. */
export function createTokenFinder(tokens: Tokens): (header: string) => Token | undefined {
  const known = new Map<string, Token>();
  return (header) => {
    const before = known.get(header);
    if (before !== undefined && !before.revoked.aborted) return before;
    const presented = presentedIn(header);
    const token = presented === "" ? undefined : tokens.find(presented);
    if (known.size >= KNOWN_MAX) known.clear();
    if (token !== undefined) known.set(header, token);
    return token;
  };
}

function presentedIn(header: string): string {
  const [, scheme = "", word = ""] = /^(bearer|basic) +(\S+)$/i.exec(header) ?? [];
  if (scheme.toLowerCase() !== "basic") return word;
  const [, password = ""] = /:(.*)$/s.exec(Buffer.from(word, "base64").toString()) ?? [];
  return password;
}
