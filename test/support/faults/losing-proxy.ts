/** A proxy in front of a node that drops responses and delays requests, like a bad network. */
import { createServer, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { listenLocally } from "../stand-ins/local-server.ts";

export interface LosingProxy {
  readonly url: string;
  /** Method and path of every request so far. */
  readonly asked: readonly string[];
  /** Forwards the delayed requests, and resolves to their responses. */
  deliver(): Promise<readonly Response[]>;
  stop(): Promise<void>;
}

/** Whether a request's response is dropped or the request is delayed. Undefined lets it pass. */
export type Fate = "lose-answer" | "keep-back" | undefined;

/** Proxies `node` on a free port. `fateOf` gets the method and path, and the request's index. */
export async function startLosingProxy(
  node: string,
  fateOf: (call: string, before: number) => Fate | Promise<Fate>,
): Promise<LosingProxy> {
  const asked: string[] = [];
  const kept: (() => Promise<Response>)[] = [];
  const server = createServer(async (request, response) => {
    const call = `${request.method} ${request.url}`;
    const before = asked.filter((one) => one === call).length;
    asked.push(call);
    const fate = await fateOf(call, before);
    const send = await copyOf(node, request);
    if (fate === "keep-back") kept.push(send);
    const answer = fate === "keep-back" ? undefined : await send();
    if (answer === undefined || fate === "lose-answer") {
      request.socket.destroy();
      return;
    }
    response.writeHead(answer.status, { "content-type": "application/json" });
    response.end(await answer.text());
  });
  const stop = () => new Promise<void>((resolve) => void server.close(() => resolve()));
  return {
    url: `http://127.0.0.1:${await listenLocally(server)}`,
    asked,
    deliver: () => Promise.all(kept.splice(0).map((send) => send())),
    stop: async () => {
      server.closeAllConnections();
      await stop();
    },
  };
}

/** Buffers the whole request, to send it later. */
async function copyOf(node: string, request: IncomingMessage): Promise<() => Promise<Response>> {
  const body = await text(request);
  const { "idempotency-key": key } = request.headers;
  return () =>
    fetch(`${node}${request.url}`, {
      method: request.method ?? "GET",
      headers: typeof key === "string" ? { "idempotency-key": key } : {},
      ...(body === "" ? {} : { body }),
    });
}
