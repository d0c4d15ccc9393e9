/** Parsers for secrets and for the paths of files that contain one. */
import { resolve } from "node:path";
import { trimAll, withoutQuotes } from "./clean-value.ts";
import { expand, unquote } from "./directory.ts";
import { type Environment, NotAllowed } from "./setting.ts";

/** Parses one secret, or two separated by a comma. An empty one admits nodes without a secret. */
export function parseSecrets(text: string): readonly string[] {
  const secrets = withoutQuotes(trimAll(text)).split(",").map(trimAll);
  const isText = !secrets.some((secret) => /[\p{Cc}\ufffd]/u.test(secret));
  if (secrets.length <= 2 && isText && secrets.some((secret) => secret !== "")) return secrets;
  throw new NotAllowed(
    "expected one line of UTF-8 with a secret, or two secrets separated by a comma",
  );
}

/** Returns the absolute path. Whether the file is usable is checked when it is read. */
export function parseFile(text: string, env: Environment): string {
  const path = expand(unquote(text), env);
  // Detects file contents: PEM, base64-encoded PEM, a token, or a line of the tokens file.
  if (path === "" || /\p{Cc}|-----BEGIN|^LS0tLS1CRUdJT|^kvn_[\w-]{43}$| sha256:/u.test(path)) {
    throw new NotAllowed("expected the path of a file, not its contents");
  }
  return resolve(path);
}
