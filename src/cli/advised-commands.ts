/** Builds the commands that messages suggest, including the running command's credentials. */
import { firstGiven, type TlsFlags } from "./access/credentials.ts";

/** A `kvnode promote` command for this node. Flags are repeated; the environment carries over. */
export function promoteCommand(url: string, flags: TlsFlags): string {
  const tls = (["ca", "cert", "key"] as const).flatMap((name) => {
    const path = flags[name];
    return path ? [`--${name}`, quoted(path)] : [];
  });
  return ["kvnode promote --node", quoted(url), ...tls].join(" ");
}

/** A `curl` command for `PATCH /config`. It names the token's variable, never the token. */
export function configCommand(url: string, change: object, flags: TlsFlags): string {
  const { KVNODE_CA, TLS_CA, KVNODE_CERT, KVNODE_CERT_KEY } = process.env;
  const files = {
    "--cacert": firstGiven({ flag: flags.ca, KVNODE_CA, TLS_CA }),
    "--cert": firstGiven({ flag: flags.cert, KVNODE_CERT }),
    "--key": firstGiven({ flag: flags.key, KVNODE_CERT_KEY }),
  };
  const tls = Object.entries(url.startsWith("https:") ? files : {}).flatMap(([flag, file]) =>
    file ? [flag, quoted(file.text)] : [],
  );
  const request = [quoted(`${url}/config`), "-d", quoted(JSON.stringify(change))];
  return ["curl -X PATCH", ...request, ...tls, ...tokenHeader()].join(" ");
}

function tokenHeader(): string[] {
  const { KVNODE_TOKEN, KVNODE_TOKEN_FILE } = process.env;
  const label = firstGiven({ KVNODE_TOKEN, KVNODE_TOKEN_FILE })?.label;
  if (label === undefined) return [];
  const token = label === "KVNODE_TOKEN" ? "$KVNODE_TOKEN" : '$(cat "$KVNODE_TOKEN_FILE")';
  return [`-H "Authorization: Bearer ${token}"`];
}

function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
