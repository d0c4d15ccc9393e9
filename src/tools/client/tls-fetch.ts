/** `fetch` with a private CA or a client certificate. Each runtime configures these differently. */
import { invalid } from "./errors.ts";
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
    "The tls option needs Node, Bun or Deno 2; in a browser, install the certificates there.",
  );
}

/**
 * Throws if the key does not match the certificate. On Deno, a mismatch would crash the process.
 */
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

/** `process.getBuiltinModule`, which unlike an import can be bundled for browsers. */
interface NodeModules {
  (
    name: "node:crypto",
  ): {
    readonly X509Certificate: new (
      pem: string,
    ) => { readonly publicKey: { equals(other: unknown): boolean } };
    createPublicKey(pem: string): unknown;
  };
  (name: "node:tls"): { createSecureContext(options: object): unknown };
  (
    name: "node:https",
  ): {
    readonly Agent: new (options: object) => unknown;
    request(url: string, options: object): Outgoing;
  };
}

interface Outgoing {
  on(event: "response", listener: (incoming: Incoming) => void): void;
  on(event: "error", listener: (error: unknown) => void): void;
  end(body: unknown): void;
}

interface Incoming extends AsyncIterable<Uint8Array> {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
}

/**
 * How long an idle connection stays open. As in Node's `fetch`, it is less than the servers' limit.
 */
const IDLE_MS = 4_000;

/**
 * The subset of `fetch` that the client needs, because Node's own accepts certificates only through
 * a separate package. Connections are reused, but do not keep the process alive.
 */
function createNodeFetch(load: NodeModules, tls: object): Fetch {
  const https = load("node:https");
  const agent = new https.Agent({ ...tls, keepAlive: true, timeout: IDLE_MS });
  return (url, { method, headers, body, signal }) =>
    new Promise<Incoming>((resolve, reject) => {
      const request = https.request(url, { agent, method, headers, signal });
      request.on("response", resolve);
      request.on("error", reject);
      request.end(body);
    }).then(toResponse);
}

function toResponse(incoming: Incoming): Response {
  const pieces = incoming[Symbol.asyncIterator]();
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const { done, value } = await pieces.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => void pieces.return?.(),
  });
  const headers = { "content-type": incoming.headers["content-type"] ?? "" };
  return new Response(body, { status: incoming.statusCode, headers });
}
