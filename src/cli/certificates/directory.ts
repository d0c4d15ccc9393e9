/** The directory of `kvnode certificates`: its authority stays, and all else can be made anew. */
import { randomBytes, X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { hostnameOf } from "../../base/loopback.ts";
import { isPair } from "../access/credentials.ts";
import { replaceFile } from "../replace-file.ts";
import { issueCertificate, type KeyPair } from "./issue.ts";

const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
/** Certificates begin so much earlier, for machines whose clocks are behind. */
const SKEW_MS = 3_600_000;
const THIS_MACHINE = ["localhost", "127.0.0.1", "::1"];

export interface DirectoryOrder {
  readonly directory: string;
  readonly hosts: readonly string[];
  readonly days: number;
  readonly client?: string;
}

/** Gives a line for people about each pair of files, when it is written. */
export function* writeCertificates(order: DirectoryOrder): Generator<string> {
  const { directory, days, client } = order;
  mkdirSync(directory, { recursive: true });
  const [ca, node] = [join(directory, "ca"), join(directory, "node.pem")];
  const isKept = existsSync(`${ca}.pem`) || existsSync(`${ca}.key`);
  const authority = isKept ? readAuthority(ca) : createAuthority(ca);
  yield `${ca}.pem and ca.key: ${isKept ? "the authority, as it was" : "a new authority"}`;
  const lastMs = new X509Certificate(authority.cert).validToDate.getTime();
  const valid = validUntil(Math.min(lastMs, Date.now() + days * DAY_MS));
  function write(name: string, hosts: readonly string[]): string {
    const { cert, key } = issueCertificate({ name, hosts, authority, ...valid });
    const stem = join(directory, name);
    replaceFile(`${stem}.key`, key, 0o600);
    replaceFile(`${stem}.pem`, cert, 0o644);
    const day = valid.notAfter.toISOString().slice(0, 10);
    return `${stem}.pem and ${name}.key: for ${hosts.join(", ") || "a client"}, until ${day}`;
  }
  if (client === undefined || order.hosts.length > 0 || !isKept) {
    const hosts = order.hosts.length > 0 ? order.hosts : hostsIn(node);
    yield write("node", [...new Set([...hosts.map(shortest), ...THIS_MACHINE])]);
  }
  if (client !== undefined) yield write(client, []);
}

function createAuthority(stem: string): KeyPair {
  // Two authorities stand in one file while one replaces the other: their names have to differ.
  const name = `kvnode authority ${randomBytes(4).toString("hex")}`;
  const pair = issueCertificate({ name, ...validUntil(Date.now() + AUTHORITY_DAYS * DAY_MS) });
  writeFileSync(`${stem}.key`, pair.key, { flag: "wx", mode: 0o600 });
  writeFileSync(`${stem}.pem`, pair.cert, { flag: "wx" });
  return pair;
}

function readAuthority(stem: string): KeyPair {
  const unusable = (what: string) =>
    new CommandError(`${what}, or name another directory by --out.`, EXIT.usage);
  const [cert = "", key = ""] = [`${stem}.pem`, `${stem}.key`].map((path) => {
    if (!existsSync(path)) throw unusable(`${path} of this authority is missing: put it back`);
    return readFileSync(path, "utf8");
  });
  if (!isPair({ cert, key })) throw unusable(`${stem}.key does not fit ca.pem: put both back`);
  const { ca, publicKey, validToDate } = new X509Certificate(cert);
  if (!ca || publicKey.asymmetricKeyType !== "ec") {
    throw unusable(`${stem}.pem is no authority with an ECDSA key: use the tool that made it`);
  }
  if (validToDate < new Date()) throw unusable(`${stem}.pem has expired: move it and ca.key away`);
  return { cert, key };
}

/** A renewal that dropped them would cut the nodes off from one another. */
function hostsIn(path: string): string[] {
  if (!existsSync(path)) return [];
  try {
    const { subjectAltName = "" } = new X509Certificate(readFileSync(path));
    return subjectAltName.match(/(?<=DNS:|IP Address:)[^,]+/g) ?? [];
  } catch {
    throw new CommandError(`The hosts of ${path} can't be read: name them.`, EXIT.usage);
  }
}

function shortest(host: string): string {
  return isIPv6(host) ? hostnameOf(`http://[${host}]`) : host;
}

function validUntil(endMs: number) {
  return { notBefore: new Date(Date.now() - SKEW_MS), notAfter: new Date(endMs) };
}
