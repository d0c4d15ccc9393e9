/** Parses and validates CONTROLLER_STORE and its TLS files. */
import { accessSync, constants } from "node:fs";
import { parseAddress, splitList } from "./address.ts";
import { NotAllowed, quoteGiven, SettingError } from "./setting.ts";

export interface EtcdSettings {
  /** Each is `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
}

const FILES = ["CONTROLLER_STORE_CA", "CONTROLLER_STORE_CERT", "CONTROLLER_STORE_KEY"] as const;

type Given = { readonly [Name in (typeof FILES)[number]]?: string } & {
  readonly CONTROLLER_STORE?: readonly string[];
};

/** Unlike the address of a node, an etcd endpoint keeps its scheme. Throws NotAllowed. */
export function parseEndpoints(text: string): readonly string[] {
  const endpoints = new Set(splitList(text).map(parseEndpoint));
  if (endpoints.size === 0) throw new NotAllowed(EXPECTED);
  if (new Set([...endpoints].map(usesTls)).size > 1) {
    throw new NotAllowed("use either http or https for all endpoints");
  }
  return [...endpoints];
}

const EXPECTED = "expected the client URLs of etcd, such as http://etcd1:2379,http://etcd2:2379";

function parseEndpoint(text: string): string {
  try {
    const address = parseAddress(text);
    return usesTls(text) ? address.replace("http:", "https:") : address;
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error;
    throw new NotAllowed(`in ${quoteGiven(text)}: ${EXPECTED}`);
  }
}

function usesTls(endpoint: string): boolean {
  return /^https:\/\//i.test(endpoint);
}

/** Undefined for the embedded store. Throws SettingError if the settings conflict. */
export function resolveEtcd(given: Given): EtcdSettings | undefined {
  const { CONTROLLER_STORE: endpoints, CONTROLLER_STORE_CA: caFile } = given;
  const { CONTROLLER_STORE_CERT: certFile, CONTROLLER_STORE_KEY: keyFile } = given;
  for (const name of FILES) {
    const path = given[name];
    if (path === undefined) continue;
    if (!endpoints?.some(usesTls)) {
      throw new SettingError(
        `${name} needs https URLs in CONTROLLER_STORE: set those, or remove it.`,
      );
    }
    checkReadable(name, path);
  }
  if ((certFile === undefined) !== (keyFile === undefined)) {
    throw new SettingError(
      "CONTROLLER_STORE_CERT and CONTROLLER_STORE_KEY belong together: set both, or neither.",
    );
  }
  return endpoints && { endpoints, caFile, certFile, keyFile };
}

function checkReadable(name: string, path: string): void {
  try {
    accessSync(path, constants.R_OK);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new SettingError(`${name} can't be read (${code}): check its path and permissions.`);
  }
}
