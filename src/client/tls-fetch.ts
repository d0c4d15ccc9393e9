/** `fetch` with a private CA or a client certificate. Each runtime configures these differently. */
import { invalid } from "./errors.ts";
import { createNodeFetch, type NodeModules } from "./node-fetch.ts";
import type { TlsOptions } from "./types.ts";

interface Runtime {
  readonly Bun?: unknown;
  readonly Deno?: { createHttpClient(options: object): unknown };
  readonly process?: { readonly getBuiltinModule?: NodeModules };
}

type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** Returns a `fetch` for HTTPS URLs. Throws KvnodeError if the options are invalid. */
export function createTlsFetch(options: TlsOptions): Fetch {
  const tls = pemsOf(options);
  const { Bun: bun, Deno: deno, process: node } = globalThis as unknown as Runtime;
  const load = node?.getBuiltinModule;
  const fetchWith = (more: object): Fetch => {
    return (url, init) => fetch(url, { ...init, ...more });
  };
  try {
    if (deno !== undefined) {
      const { ca, ...own } = tls;
      if (load && own.cert && own.key) checkPair(load, own.cert, own.key);
      return fetchWith({ client: deno.createHttpClient({ ...own, caCerts: ca ? [ca] : [] }) });
    }
    // Fail now rather than on every connection.
    load?.("node:tls").createSecureContext(tls);
  } catch {
    throw invalid(
      "The tls option is invalid; pass complete PEM files, and the key that matches tls.cert.",
    );
  }
  // As on the nodes, tls.ca may be an intermediate CA.
  const trusting = { ...tls, allowPartialTrustChain: true };
  if (bun !== undefined) return fetchWith({ tls: trusting });
  if (load !== undefined) return createNodeFetch(load, trusting);
  throw invalid(
    "The tls option needs Node 20.16, Bun or Deno 2; in a browser, install the certificates " +
      "there.",
  );
}

/** Deno would crash the process if the key does not match the certificate. */
function checkPair(load: NodeModules, cert: string, key: string): void {
  const { X509Certificate, createPublicKey } = load("node:crypto");
  if (!new X509Certificate(cert).publicKey.equals(createPublicKey(key)))
    throw new Error("the key does not match");
}

function pemsOf(options: TlsOptions) {
  const pems: { ca?: string; cert?: string; key?: string } = {};
  for (const name of ["ca", "cert", "key"] as const) {
    const given = options[name];
    if (given === undefined) continue;
    const text = given instanceof Uint8Array ? new TextDecoder().decode(given) : given;
    if (typeof text !== "string" || !text.includes("-----BEGIN ")) {
      throw invalid(`tls.${name} is not in PEM format; pass the file's content, not its path.`);
    }
    pems[name] = text;
  }
  if ("cert" in pems !== "key" in pems) throw invalid("Set tls.cert and tls.key together.");
  return pems;
}
