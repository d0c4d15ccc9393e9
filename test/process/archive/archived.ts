/** Runs the commands on one archive, and waits for what it holds. */
import type { Range } from "#tools/cli/archive/status.ts";
import { showTime } from "#tools/cli/archive/times.ts";
import { expectExit } from "../../support/checks/expect-outcome.ts";
import { type Dump, dumpServer, runCommands } from "../../support/data/redis-dataset.ts";
import { freePorts, HOST } from "../../support/processes/free-port.ts";
import {
  type GroupNode,
  type KvnodeProcess,
  type Launch,
  runKvnode,
  startKvnode,
  startNode,
  waitUntilReady,
} from "../../support/processes/kvnode-process.ts";

export interface Single extends GroupNode, AsyncDisposable {
  readonly port: number;
  ask(...words: (string | number)[]): Promise<unknown>;
}

export async function startSingle(env: Readonly<Record<string, string>> = {}): Promise<Single> {
  const [http, redis] = freePorts(2);
  const node = startNode({
    HOST,
    PORT: `${http}`,
    REDIS_PORT: `${redis}`,
    DATA_DIR: "none",
    ...env,
  });
  await waitUntilReady(node);
  const port = Number(node.env.REDIS_PORT);
  return {
    ...node,
    port,
    ask: async (...words) => (await runCommands(port, [words]))[0],
    [Symbol.asyncDispose]: async () => void (await node.stop("SIGKILL")),
  };
}

export interface Writer extends KvnodeProcess, AsyncDisposable {
  /** Resolves with the time of a mark that is stored, and follows this call's start. */
  caughtUp(nowMs?: number): Promise<number>;
}

export class Archived {
  readonly place: string;
  /** For the commands that only read the archive. */
  readonly #launch: Launch;

  constructor(place: string, launch: Launch = {}) {
    this.place = place;
    this.#launch = launch;
  }

  follow(url: string, flags: string[] = [], launch = this.#launch): Writer {
    const writer = startKvnode(["backup", "--follow", this.place, "--node", url, ...flags], launch);
    return {
      ...writer,
      caughtUp: (nowMs = Date.now()) => {
        const probe = async () => {
          const newest = await this.newest();
          return newest > nowMs && newest;
        };
        return writer.until(probe, { what: "the archive", timeoutMs: 60_000 }) as Promise<number>;
      },
      [Symbol.asyncDispose]: async () => void (await writer.stop("SIGKILL")),
    };
  }

  run(...args: string[]) {
    return runKvnode(args, this.#launch);
  }

  /** It is 0 without a base. */
  async newest(): Promise<number> {
    const { stdout } = await this.run("backup", "--status", this.place, "--json");
    return stdout === "" ? 0 : Date.parse(JSON.parse(stdout).newest);
  }

  async ranges(): Promise<Range[]> {
    const verified = await this.run("restore", "--verify", this.place, "--json");
    expectExit(verified, 0);
    const ranges: Record<keyof Range, string>[] = JSON.parse(verified.stdout).ranges;
    return ranges.map(({ from, to }) => ({ from: Date.parse(from), to: Date.parse(to) }));
  }

  /** Replaces the contents of `target`, and returns them. */
  async restore(ms: number | "latest", target: Single): Promise<Dump> {
    await runCommands(target.port, [["FLUSHALL"], ["FUNCTION", "FLUSH"]]);
    const at = ms === "latest" ? ms : showTime(ms);
    expectExit(await this.run("restore", this.place, "--at", at, "--node", target.url), 0);
    return await dumpServer(target.port);
  }
}
