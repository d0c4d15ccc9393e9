/** The ways to run kvnode on the drives, with one node on each. */
import { Wire } from "../../redis/wire.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";
import {
  KVNODE_COMMAND,
  type KvnodeProcess,
  startKvnode,
} from "../../support/processes/kvnode-process.ts";
import type { Drives } from "./drives.ts";

export interface Mode {
  readonly nodes: number;
  readonly defersSyncs: boolean;
  /** For `kvnode redis-server`. Without them, the nodes run `kvnode serve`. */
  readonly flags?: readonly string[];
}

export const MODES = {
  "save rules": { nodes: 1, defersSyncs: true, flags: ["--save", "2 1"] },
  "appendfsync everysec": { nodes: 1, defersSyncs: true, flags: ["--appendonly", "yes"] },
  "appendfsync always": {
    nodes: 1,
    defersSyncs: false,
    flags: ["--appendonly", "yes", "--appendfsync", "always"],
  },
  serve: { nodes: 1, defersSyncs: false },
  group: { nodes: 3, defersSyncs: false },
} satisfies Record<string, Mode>;

/** A node that logs one of these has given up its own data, which a save or a peer could hide. */
const DISCARDS_DATA = /.*(redis\.data_(mismatched|replaced)|replica\.rolled_back).*/;

export interface Server extends KvnodeProcess {
  readonly port: number;
}

/** Returns a function that starts all nodes, each time with the same settings. */
export function launcherOf({ flags }: Mode, drives: Drives, maxMemory?: string): () => Server[] {
  const command = drives.enter(KVNODE_COMMAND);
  const nodes = drives.directories.map((dir) => ({ dir, port: freePort(), http: freePort() }));
  const MEMBERS = nodes.map(({ http }) => `${HOST}:${http}`).join();
  const group = { MEMBERS, FAILOVER_TIMEOUT: "2s", READ_LEVEL: "linearizable" };
  return () =>
    nodes.map(({ dir, port, http }) => {
      if (flags) {
        const args = ["redis-server", "--bind", HOST, "--port", `${port}`, "--dir", dir, ...flags];
        const env = maxMemory ? { KVNODE_MAX_MEMORY: maxMemory } : {};
        return { ...startKvnode(args, { command, env }), port };
      }
      const limit = maxMemory ? { MAX_MEMORY: maxMemory } : {};
      const own = { ...limit, HOST, PORT: `${http}`, REDIS_PORT: `${port}`, DATA_DIR: dir };
      const env = nodes.length > 1 ? { ...own, ...group, ADDRESS: `${HOST}:${http}` } : own;
      return { ...startKvnode(["serve"], { command, env }), port };
    });
}

/** Resolves when the server answers reads. Rejects if it exits, or has discarded its data. */
export async function untilServing(server: Server): Promise<void> {
  const answers = async () => {
    using wire = new Wire(server.port);
    const reply = await wire.ask("EXISTS sum");
    if (!reply.startsWith(":")) throw new Error(reply);
    return true;
  };
  await server.until(answers, { what: "the node to answer reads" });
  checkLog(server);
}

export function checkLog(server: Server): void {
  const alarm = DISCARDS_DATA.exec(server.stdout() + server.stderr());
  if (alarm) throw new Error(`A node has discarded its data: ${alarm[0]}`);
}
