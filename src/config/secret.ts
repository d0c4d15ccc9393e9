/** Readers of secrets, and of the paths of files that hold one. */
import { resolve } from "node:path";
import { trimAll, withoutQuotes } from "./as-meant.ts";
import { expand, unquote } from "./directory.ts";
import { type Environment, NotAllowed } from "./setting.ts";

/** One secret, or two with a comma between; an empty one admits nodes that have none. */
export function parseSecrets(text: string): readonly string[] {
  const secrets = withoutQuotes(trimAll(text)).split(",").map(trimAll);
  const isText = !secrets.some((secret) => /[\p{Cc}\ufffd]/u.test(secret));
  if (secrets.length <= 2 && isText && secrets.some((secret) => secret !== "")) return secrets;
  throw new NotAllowed("allowed is one line of UTF-8 with a secret, or two with a comma between");
}

/** A file as an absolute path; whether it can be used shows when it is read. */
export function parseFile(text: string, env: Environment): string {
  const path = expand(unquote(text), env);
  // PEM, PEM in base64, a token, or a line of the tokens file.
  if (path === "" || /\p{Cc}|-----BEGIN|^LS0tLS1CRUdJT|^kvn_[\w-]{43}$| sha256:/u.test(path)) {
    throw new NotAllowed("allowed is the path of a file, not what is in it");
  }
  return resolve(path);
}
