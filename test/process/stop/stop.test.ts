/**
 * After SIGTERM, a process ends by itself within two seconds, beyond the time that a scene allows
 * for the running command, the handover and the pending writes.
 */

import { afterAll, expect, test } from "bun:test";
import { redisNodes } from "../../redis/nodes.ts";
import { times } from "../../redis/wire.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { logged } from "../../support/processes/nodes.ts";
import { byTier } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import {
  AT_CONTROLLER,
  Clients,
  FORWARDED,
  IN_A_DIGEST,
  type Kinds,
  LONG_WORK,
  SCRIPT_MS,
  WAITING_AT_HTTP,
  WAITING_AT_REDIS,
} from "./clients.ts";

const STOP_MS = 2_000;
/** The limits of a leader's handover, of a worker's, and of the pending writes. */
const [HAND_OVER_MS, LEAVE_MS, WRITES_MS] = [2_000, 5_000, 1_500];
const KEYS = byTier({ all: 10_000, long: 1_000_000 });
const ENV = { SCRIPT_TIMEOUT: `${SCRIPT_MS}ms` };
const WAITING = { ...WAITING_AT_REDIS, ...WAITING_AT_HTTP };

const { nodes, directory } = redisNodes();
const ca = nodes.credentials.authority.cert;

/** Accepts connections and never answers, like a frozen node. */
const silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
const SILENT = `127.0.0.1:${silent.port}`;
afterAll(() => silent.stop(true));

interface Scene {
  /** Returns the node to stop, and then the others. */
  start(): Promise<readonly [GroupNode, ...GroupNode[]]>;
  readonly clients?: Kinds;
  /** Freezes the other nodes once the clients have connected. */
  readonly freezesOthers?: true;
  /** These are sent last, all at once. */
  readonly requests?: Kinds;
  readonly allowedMs?: number;
}

async function filled(node: GroupNode, keys = KEYS): Promise<GroupNode> {
  using clients = new Clients(node, ca);
  await clients.redis(["SET", "large", "x".repeat(1_000_000)]);
  for (let tag = 0; tag < keys / 2_000; tag++) {
    const pairs = times(2_000, (at) => [`{${tag}}${at}`, "v".repeat(150)]);
    await clients.redis(["MSET", ...pairs.flat()]);
  }
  return node;
}

async function listening(env: Readonly<Record<string, string>>): Promise<[GroupNode]> {
  const node = nodes.start(env);
  const connects = () =>
    Bun.connect({ hostname: "127.0.0.1", port: Number(node.env.PORT), socket: { data() {} } });
  (await waitUntil(connects, { what: "the port to open", intervalMs: 2 })).end();
  return [node];
}

const SCENES: Readonly<Record<string, Scene>> = {
  "a single node with TLS": {
    start: async () => [await filled(await nodes.alone({ ...ENV, ...nodes.credentials.tls }))],
    clients: WAITING,
    requests: LONG_WORK,
    allowedMs: SCRIPT_MS + WRITES_MS,
  },
  "a node in the middle of a digest": {
    start: async () => [await filled(await nodes.alone(), 0)],
    clients: IN_A_DIGEST,
  },
  "the leader of a group": {
    async start() {
      const [leader, ...others] = await nodes.group(ENV);
      return [await filled(leader), ...others];
    },
    clients: WAITING,
    requests: { ...FORWARDED, ...LONG_WORK },
    allowedMs: SCRIPT_MS + HAND_OVER_MS + WRITES_MS,
  },
  "a follower whose group is frozen": {
    async start() {
      const [leader, follower, other] = await nodes.group(ENV);
      return [follower, await filled(leader, 2_000), other];
    },
    clients: WAITING,
    freezesOthers: true,
    requests: { ...FORWARDED, ...LONG_WORK },
  },
  "a leader whose followers are frozen": {
    async start() {
      const { leader, follower } = await nodes.pair();
      // This opens a link for forwarded calls.
      return [leader, await filled(follower, 0)];
    },
    clients: WAITING_AT_REDIS,
    freezesOthers: true,
    requests: FORWARDED,
    allowedMs: WRITES_MS,
  },
  "a worker": {
    async start() {
      const { controller, workers } = await nodes.cluster(directory(), ENV);
      return [await filled(workers[0]), controller, ...workers.slice(1)];
    },
    clients: WAITING,
    requests: { ...FORWARDED, ...LONG_WORK },
    allowedMs: SCRIPT_MS + LEAVE_MS + WRITES_MS,
  },
  "a controller whose worker is frozen": {
    async start() {
      const { controller, worker } = await nodes.loneWorker(2);
      return [controller, worker];
    },
    freezesOthers: true,
    requests: AT_CONTROLLER,
  },
  "a follower that catches up": {
    async start() {
      const { leader, follower } = await nodes.pair({ WRITE_QUORUM: "0" });
      await follower.stop();
      await filled(leader);
      const again = nodes.start(follower.env);
      const hasBegun = async () => (await nodes.ask(again, "GET /status")).body.leader;
      await waitUntil(hasBegun, { what: "the catch-up", intervalMs: 2 });
      return [again, leader];
    },
    freezesOthers: true,
  },
  "a node that loads its directory": {
    async start() {
      const node = await filled(await nodes.alone({ DATA_DIR: directory() }), 4 * KEYS);
      await node.stop("SIGKILL");
      return listening(node.env);
    },
    clients: { "a request": (it) => it.http("GET /kv/a") },
  },
  "a node that checks the release of a silent member": {
    start: () => listening({ FOLLOWERS: SILENT }),
    clients: { "a request": (it) => it.http("GET /kv/a") },
  },
  "a controller that waits for etcd": {
    start: () =>
      listening({ ROLE: "controller", CONTROLLER_STORE: `http://${SILENT}`, WORKERS: SILENT }),
  },
};

/** Returns what was wrong with the stop, if anything. Only the named kinds of clients connect. */
async function faultOf(scene: Scene, names: readonly string[]): Promise<string | undefined> {
  const [node, ...others] = await scene.start();
  using clients = new Clients(node, ca);
  const connect = (kinds: Kinds = {}) => Promise.all(names.map((name) => kinds[name]?.(clients)));
  await connect(scene.clients);
  if (scene.freezesOthers) for (const other of others) other.kill("SIGSTOP");
  await connect(scene.requests);
  if (scene.requests) await clients.untilReceived();
  const limitMs = STOP_MS + (scene.allowedMs ?? 0);
  const limit = setTimeout(() => node.kill("SIGKILL"), limitMs);
  const { code, stderr, stdout } = await node.stop();
  clearTimeout(limit);
  await Promise.all(others.map((other) => other.stop("SIGKILL")));
  const isClean = code === 0 && stderr === "" && logged(node, "node.stopped").length === 1;
  return isClean ? undefined : `exit code ${code} within ${limitMs} ms\n${stderr}${stdout}`;
}

/** Halves the kinds of clients for as long as the stop still fails. */
async function culpritsAmong(scene: Scene, names: readonly string[]): Promise<readonly string[]> {
  if (names.length < 2) return names;
  for (const half of [names.slice(0, names.length >> 1), names.slice(names.length >> 1)]) {
    if (await faultOf(scene, half)) return culpritsAmong(scene, half);
  }
  return names;
}

test.each(Object.entries(SCENES))("SIGTERM quickly ends %s", async (_, scene) => {
  const names = Object.keys({ ...scene.clients, ...scene.requests });
  const fault = await faultOf(scene, names);
  const culprits = fault && (await culpritsAmong(scene, names)).join(", ");
  expect(fault, `with ${culprits}`).toBeUndefined();
});
