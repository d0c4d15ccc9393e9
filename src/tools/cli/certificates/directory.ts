/** Writes the files of `kvnode certificates`. The CA is kept; everything else can be reissued. */
import { randomBytes, X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import { hostnameOf } from "#base/endpoints/loopback.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { isPair } from "../access/credentials.ts";
import { replaceFile } from "../io/files.ts";
import { issueCertificate, type KeyPair } from "./issue.ts";

const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
/** Certificates are backdated by this much, for machines whose clocks are behind. */
const SKEW_MS = 3_600_000;
const THIS_MACHINE = ["localhost", "127.0.0.1", "::1"];

export interface DirectoryOrder {
  readonly directory: string;
  readonly hosts: readonly string[];
  readonly days: number;
  readonly client?: string;
}

/** Yields one line of output after writing each certificate and its key. */
export async function* writeCertificates(order: DirectoryOrder): AsyncGenerator<string> {
  const { directory, days, client } = order;
  mkdirSync(directory, { recursive: true });
  const ca = join(directory, "ca");
  const node = join(directory, "node.pem");
  const isKept = existsSync(`${ca}.pem`) || existsSync(`${ca}.key`);
  const authority = isKept ? readAuthority(ca) : await createAuthority(ca);
  yield `${ca}.pem and ca.key: ${isKept ? "the existing CA" : "a new CA"}`;
  const lastMs = new X509Certificate(authority.cert).validToDate.getTime();
  const valid = validUntil(Math.min(lastMs, Date.now() + days * DAY_MS));
  async function write(name: string, hosts: readonly string[]): Promise<string> {
    const { cert, key } = await issueCertificate({ name, hosts, authority, ...valid });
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

async function createAuthority(stem: string): Promise<KeyPair> {
  // During a CA rotation, one file holds both CAs, so their names must differ.
  const name = `kvnode authority ${randomBytes(4).toString("hex")}`;
  const pair = await issueCertificate({
    name,
    ...validUntil(Date.now() + AUTHORITY_DAYS * DAY_MS),
  });
  writeFileSync(`${stem}.key`, pair.key, { flag: "wx", mode: 0o600 });
  writeFileSync(`${stem}.pem`, pair.cert, { flag: "wx" });
  return pair;
}

function readAuthority(stem: string): KeyPair {
  const unusable = (what: string) =>
    new UsageError(`${what}, or choose another directory with --out.`);
  const [cert = "", key = ""] = [`${stem}.pem`, `${stem}.key`].map((path) => {
    if (!existsSync(path)) throw unusable(`The CA file ${path} is missing: restore it`);
    return readFileSync(path, "utf8");
  });
  if (!isPair({ cert, key })) throw unusable(`${stem}.key does not match ca.pem: restore both`);
  const { ca, publicKey, validToDate } = new X509Certificate(cert);
  if (!ca || publicKey.asymmetricKeyType !== "ec") {
    throw unusable(`${stem}.pem is not a CA with an ECDSA key: use the tool that created it`);
  }
  if (validToDate < new Date())
    throw unusable(`${stem}.pem has expired: move it and ca.key elsewhere`);
  return { cert, key };
}

/**
 * Returns the hosts in the existing node certificate. A renewed certificate must list them too, or
 * the nodes would reject each other.
 */
function hostsIn(path: string): string[] {
  if (!existsSync(path)) return [];
  try {
    const { subjectAltName = "" } = new X509Certificate(readFileSync(path));
    return subjectAltName.match(/(?<=DNS:|IP Address:)[^,]+/g) ?? [];
  } catch {
    throw new UsageError(`Can't read the hosts from ${path}: list them as arguments.`);
  }
}

function shortest(host: string): string {
  return isIPv6(host) ? hostnameOf(`http://[${host}]`) : host;
}

function validUntil(endMs: number) {
  return { notBefore: new Date(Date.now() - SKEW_MS), notAfter: new Date(endMs) };
}
