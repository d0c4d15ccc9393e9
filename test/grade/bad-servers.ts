/** Six servers in the test's process, for replies that no honest submission would send. */
import { freePorts } from "../support/processes/free-port.ts";
import { flagsFor } from "./running.ts";

export interface Exchange {
  readonly request: Request;
  readonly path: string;
  readonly isLeader: boolean;
  /** How many writes the system has stored. */
  readonly writes: number;
  /** Handles the request as a correct system with `PUT` and `GET /kv/{key}` would. */
  readonly serve: () => Promise<Response>;
}

export type Behavior = (exchange: Exchange) => Response | Promise<Response>;

export function startServers(behave: Behavior) {
  const store = new Map<string, unknown>();
  const ports = freePorts(6);
  let writes = 0;
  const servers = ports.map((port, index) => {
    const isLeader = index === 0;
    const fetch = (request: Request) => {
      const path = new URL(request.url).pathname;
      const serve = async () => {
        if (request.method === "PUT" && path.startsWith("/kv/") && isLeader) {
          store.set(path, ((await request.json()) as { value: unknown }).value);
          writes++;
          return Response.json({ status: "ok" });
        }
        const value = request.method === "GET" ? store.get(path) : undefined;
        return Response.json({ value }, { status: value === undefined ? 404 : 200 });
      };
      return behave({ request, path, isLeader, writes, serve });
    };
    return Bun.serve({ hostname: "127.0.0.1", port, idleTimeout: 0, fetch });
  });
  return {
    ports,
    flags: flagsFor(ports),
    [Symbol.dispose]() {
      for (const server of servers) void server.stop(true);
    },
  };
}

export function hang(): Promise<Response> {
  return new Promise(() => {});
}

/** Repeats the chunk for as long as the client reads. */
export function endless(chunk: Uint8Array, pauseMs: number): Response {
  const body = new ReadableStream({
    async pull(controller) {
      controller.enqueue(chunk);
      await Bun.sleep(pauseMs);
    },
  });
  return new Response(body, { headers: { "content-type": "application/json" } });
}
