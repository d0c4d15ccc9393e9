/**
 * The subset of `fetch` that the client needs, built on `node:https`, because Node's `fetch`
 * accepts certificates only through a separate package. It has no imports, so it can be bundled for
 * browsers.
 */

/** The parts of `process.getBuiltinModule` that the client uses. */
export interface NodeModules {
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

/** Connections are reused, but do not keep the process alive. */
export function createNodeFetch(load: NodeModules, tls: object) {
  const https = load("node:https");
  const agent = new https.Agent({ ...tls, keepAlive: true, timeout: IDLE_MS });
  return (url: string, { method, headers, body, signal }: RequestInit): Promise<Response> =>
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
  });
  const headers = { "content-type": incoming.headers["content-type"] ?? "" };
  return new Response(body, { status: incoming.statusCode, headers });
}
