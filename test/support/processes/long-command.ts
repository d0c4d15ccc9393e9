/** Nodes for the tests of long-running commands, such as `lock` and `watch`. */
import { afterAll, beforeAll } from "bun:test";
import { freePort } from "./free-port.ts";
import {
  type GroupNode,
  type KvnodeProcess,
  startKvnode,
  startNode,
  waitUntilReady,
} from "./kvnode-process.ts";
import { type Group, startGroup } from "./leader-group.ts";

export interface LongCommand {
  readonly group: Group;
  /** Points any command at the group's leader. */
  readonly env: Readonly<Record<string, string>>;
  /** Starts the command with these arguments, in that directory. */
  start(args: readonly string[], cwd?: string): KvnodeProcess;
}

/** Starts a group for the whole test file. Call it once, outside of a test. */
export function longCommand(name: string, { followers }: { followers: number }): LongCommand {
  let group: Group;
  beforeAll(async () => {
    group = await startGroup({ followers, env: { WRITE_QUORUM: "1" } });
  });
  afterAll(() => group.stop());
  return {
    get group() {
      return group;
    },
    get env() {
      return { KVNODE_URL: group.leader.url };
    },
    start(args, cwd) {
      return startKvnode([name, ...args], { env: this.env, ...(cwd === undefined ? {} : { cwd }) });
    },
  };
}

/** Starts a single node. Resolves when it is ready. */
export async function startAlone(env: Readonly<Record<string, string>> = {}): Promise<GroupNode> {
  const settings = { HOST: "127.0.0.1", NODE_ID: "alone", WRITE_QUORUM: "0", ...env };
  const node = startNode({ PORT: String(freePort()), ...settings });
  await waitUntilReady(node);
  return node;
}
