/** Real Redis and Valkey servers, for tests and benchmarks. */
import { freePort, HOST } from "./free-port.ts";
import { type KvnodeProcess, startKvnode } from "./kvnode-process.ts";

export interface RedisServerOptions {
  /** Where it keeps its files. It saves no snapshots unless it is asked to. */
  readonly directory: string;
  readonly port?: number;
  /** By default, the `redis-server` on the PATH. See also references.ts. */
  readonly program?: string;
  readonly flags?: readonly string[];
}

/** It is killed when it is disposed of. */
export interface RedisServer extends KvnodeProcess, AsyncDisposable {
  readonly port: number;
}

export function redisCommand(options: RedisServerOptions & { readonly port: number }): string[] {
  const { directory, port, program = "redis-server", flags = [] } = options;
  return [program, "--bind", HOST, "--port", `${port}`, "--dir", directory, "--save", "", ...flags];
}

/** Resolves when it accepts connections. */
export async function startRedisServer(options: RedisServerOptions): Promise<RedisServer> {
  const { port = freePort() } = options;
  const server = startKvnode([], { command: redisCommand({ ...options, port }) });
  await server.until(() => server.stdout().includes("Ready to accept"), { what: "Redis to start" });
  return {
    ...server,
    port,
    [Symbol.asyncDispose]: async () => void (await server.stop("SIGKILL")),
  };
}
