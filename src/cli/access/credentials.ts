/** What a command shows to nodes, and whom it trusts: from its flags and its environment. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import type { Command } from "commander";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { trimAll, withoutQuotes } from "../../config/clean-value.ts";
import { parseFile } from "../../config/secret.ts";
import { type Environment, NotAllowed } from "../../config/setting.ts";

/** Paths. */
export interface TlsFlags {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

/** A text, and the flag or variable that it came by. */
export interface Given {
  readonly label: string;
  readonly text: string;
}

/** Adds --ca, --cert and --key. A token has no flag: the list of processes would show it. */
export function addTlsOptions(command: Command): Command {
  return command
    .option("--ca <file>", "the authority of the nodes' certificates (env: KVNODE_CA, else TLS_CA)")
    .option("--cert <file>", "a client certificate, where nodes want one (env: KVNODE_CERT)")
    .option("--key <file>", "the private key of --cert (env: KVNODE_CERT_KEY)");
}

/** The first that is not empty: scripts hand on what nobody has set. */
export function firstGiven(texts: Environment): Given | undefined {
  const [label = "", text] = Object.entries(texts).find(([, each]) => each?.trim()) ?? [];
  return text === undefined ? undefined : { label, text };
}

/** Undefined where none is set. */
export function readToken({ KVNODE_TOKEN, KVNODE_TOKEN_FILE }: Environment): string | undefined {
  const [direct, file] = [firstGiven({ KVNODE_TOKEN }), firstGiven({ KVNODE_TOKEN_FILE })];
  if (direct && file) throw wrong(direct, "and KVNODE_TOKEN_FILE mean the same: give one");
  const given = direct ?? file;
  if (given === undefined) return undefined;
  const token = withoutQuotes(trimAll(file ? contentOf(file) : given.text));
  if (/^[!-~]+$/.test(token)) return token;
  throw wrong(given, "must hold one token and nothing else, as kvnode token create prints it");
}

/** Texts in PEM, as far as files are named. */
export function readTls(flags: TlsFlags, env: Environment): BunFetchRequestInitTLS {
  const { KVNODE_CA, TLS_CA, KVNODE_CERT, KVNODE_CERT_KEY } = env;
  const ca = firstGiven({ "--ca": flags.ca, KVNODE_CA, TLS_CA });
  const cert = firstGiven({ "--cert": flags.cert, KVNODE_CERT });
  const key = firstGiven({ "--key": flags.key, KVNODE_CERT_KEY });
  if (key?.label === "--key" && !cert) throw wrong(key, "needs its certificate: add --cert FILE");
  return { ...(ca && { ca: certificateIn(ca) }), ...(cert && readPair(cert, key)) };
}

/** A certificate and its key, in PEM. */
export function readPair(cert: Given, key: Given | undefined): { cert: string; key: string } {
  if (key === undefined)
    throw wrong(cert, "needs its private key: name it by --key or KVNODE_CERT_KEY");
  const pair = { cert: certificateIn(cert), key: contentOf(key) };
  if (isPair(pair)) return pair;
  throw wrong(
    key,
    `must name the private key of ${cert.label} (of its first certificate, if it holds a chain), ` +
      "in PEM and without a passphrase",
  );
}

/** Whether both can be read, and belong together. */
export function isPair({ cert, key }: { readonly cert: string; readonly key: string }): boolean {
  try {
    return new X509Certificate(cert).checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}

/** An absolute path, read as a node reads those of its settings. */
export function pathOf(given: Given): string {
  try {
    return parseFile(trimAll(given.text), process.env);
  } catch (error) {
    throw error instanceof NotAllowed ? wrong(given, `is not allowed: ${error.message}`) : error;
  }
}

function certificateIn(file: Given): string {
  const text = contentOf(file);
  try {
    new X509Certificate(text);
    return text;
  } catch {
    throw wrong(file, "must name a certificate in PEM (-----BEGIN CERTIFICATE-----)");
  }
}

function contentOf(file: Given): string {
  const path = pathOf(file);
  try {
    return readFileSync(path, "utf8").trimStart();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw wrong(file, `can't be read (${code}): check its path and who may read it`);
  }
}

/** Does not repeat the text: a secret may stand in place of a path. */
function wrong({ label }: Given, what: string): CommandError {
  return new CommandError(`${label} ${what}.`, EXIT.usage);
}
