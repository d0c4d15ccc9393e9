/** Starts `kvnode redis-server` from a shell, as services do. */
import { afterEach, expect } from "bun:test";
import { readFileSync } from "node:fs";
import { freePort } from "../../support/processes/free-port.ts";
import {
  type KvnodeProcess,
  type Launch,
  startKvnode,
} from "../../support/processes/kvnode-process.ts";
import { KVNODE_IN_SHELL } from "../../support/processes/shell.ts";

export const PASSWORD = "plum";
export const PONG = "+PONG\r\n";

/** After each test, it kills the processes in `started`, and checks that none printed PASSWORD. */
export function useServers(directory: () => string) {
  const started: KvnodeProcess[] = [];

  afterEach(async () => {
    for (const node of started.splice(0)) {
      const { stdout, stderr } = await node.stop("SIGKILL");
      expect(stdout + stderr).not.toContain(PASSWORD);
    }
  });

  /** `line` is what follows the command in a shell. `$PORT` is the default of `port`. */
  async function start(
    line: string,
    launch: Launch = {},
    program = `${KVNODE_IN_SHELL} redis-server`,
  ) {
    const [port, cwd] = [freePort(), launch.cwd ?? directory()];
    const own = { KVNODE_HOST: "127.0.0.1", KVNODE_REDIS_PORT: `${port}`, PORT: `${port}` };
    const env = { ...own, ...launch.env };
    const node = startKvnode([`exec ${program} ${line}`], {
      ...launch,
      command: ["sh", "-c"],
      cwd,
      env,
    });
    started.push(node);
    await node.until(() => node.stdout().includes("Ready to accept connections"));
    return { ...node, port, cwd };
  }

  return { start, started };
}

export const commandLineOf = (pid: number) =>
  readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ");
