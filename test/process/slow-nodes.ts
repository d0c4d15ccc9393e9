/** Real nodes behind slow lines. */
import { afterEach, expect } from "bun:test";
import { dial, redisNodes } from "../redis/nodes.ts";
import { type Line, OK } from "../redis/wire.ts";
import { MBIT, SlowLine } from "../support/faults/slow-line.ts";
import { freePort } from "../support/processes/free-port.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

export const LARGEST_BYTES = 16 * 1024 * 1024;
export const TEST_MS = 900_000;

export interface Setting {
  readonly mbits: number;
  readonly bytes: number;
  readonly isSecure: boolean;
  readonly kind: "group" | "cluster";
  /** How many workers of a cluster hold the keys. */
  readonly replicas?: number;
}

/** Call it once in a test file. The nodes and their lines end with each test. */
export function slowNodes() {
  const { nodes, directory } = redisNodes();
  const lines = new Map<GroupNode, SlowLine>();

  nodes.endWith("each test");
  afterEach(() => {
    for (const line of lines.values()) line[Symbol.dispose]();
    lines.clear();
  });

  /** Three nodes with the same keys, each behind a line of its own. The leader is first. */
  async function start(
    { mbits, isSecure, kind, replicas = 3 }: Omit<Setting, "bytes">,
    failover: "automatic" | "manual" = "automatic",
  ) {
    const { tls, access } = nodes.credentials;
    const shared = {
      ...(isSecure && { ...tls, PEER_SECRET: access.PEER_SECRET }),
      REPLICATION_TIMEOUT: "3s",
    };
    const places = await Promise.all(
      [0, 1, 2].map(async () => {
        const [port, line] = [freePort(), new SlowLine(mbits * MBIT, 40)];
        return { port, line, address: `127.0.0.1:${await line.listen(port)}` };
      }),
    );
    const addresses = places.map(({ address }) => address).join();
    const shape = { PARTITIONS: "1", REPLICAS: String(replicas) };
    const ofController = { ...shared, ...shape, ROLE: "controller", DATA_DIR: directory() };
    const controller = kind === "cluster" && nodes.start({ ...ofController, WORKERS: addresses });
    const all = places.map(({ port, line, address }, at) => {
      const FOLLOWERS = places
        .slice(1)
        .map((place) => place.address)
        .join();
      const manual =
        at === 0 ? { ROLE: "leader", FOLLOWERS, WRITE_QUORUM: "1" } : { ROLE: "follower" };
      const ofGroup =
        failover === "manual" ? manual : { MEMBERS: addresses, FAILOVER_TIMEOUT: "3s" };
      const role = controller
        ? { ...shape, NODE_ID: `w${at}`, CONTROLLER: controller.url }
        : ofGroup;
      const own = { PORT: String(port), ADDRESS: address, DATA_DIR: directory() };
      const node = nodes.start({ ...shared, ...role, ...own });
      lines.set(node, line);
      return node;
    });
    await nodes.ready(...all);
    await untilReplies(all[0] as GroupNode, "SET first 1", OK);
    const leader = await waitUntil(() => leaderAmong(all), { what: "a leader" });
    return [leader, ...all.filter((node) => node !== leader)] as [GroupNode, GroupNode, GroupNode];
  }

  async function leaderAmong(all: readonly GroupNode[]): Promise<GroupNode | undefined> {
    for (const node of all) {
      const { body } = await nodes.ask(node, "GET /status?data=false");
      if (body.role === "leader" || body.primaries === 1) return node;
    }
    return undefined;
  }

  function connectTo(node: GroupNode) {
    return dial(
      node,
      "TLS_CERT" in node.env ? { ca: nodes.credentials.authority.cert } : undefined,
    );
  }

  async function ask(node: GroupNode, line: Line): Promise<string> {
    using wire = connectTo(node);
    return await wire.ask(line);
  }

  function untilReplies(node: GroupNode, line: Line, reply: string) {
    const options = { what: `${line} to get ${reply}`, timeoutMs: TEST_MS, intervalMs: 200 };
    return waitUntil(async () => (await ask(node, line)) === reply, options);
  }

  function expectNoneLost(all: readonly GroupNode[]): void {
    const events = ["follower.lost", "leader.lost", "peer.missed", "forward.failed"];
    expect(all.flatMap((node) => events.flatMap((event) => logged(node, event)))).toEqual([]);
  }

  /** How many times a value of this size has crossed the node's line, toward the node. */
  function copiesTo(node: GroupNode, bytes: number): number {
    return Math.round((lines.get(node) as SlowLine).inwardBytes / bytes);
  }

  return {
    nodes,
    directory,
    lines,
    start,
    leaderAmong,
    connectTo,
    ask,
    untilReplies,
    expectNoneLost,
    copiesTo,
  };
}
