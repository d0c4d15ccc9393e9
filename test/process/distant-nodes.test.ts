/** Nodes with TLS and a peer secret, whose handshakes take longer than a link may be silent. */
import { expect, onTestFinished, test } from "bun:test";
import { readEvents } from "#tools/client/event-stream.ts";
import { bulk, OK } from "../redis/wire.ts";
import { MBIT, SlowLine } from "../support/faults/slow-line.ts";
import { freePort } from "../support/processes/free-port.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { slowNodes } from "./slow-nodes.ts";

const ROUND_TRIP_MS = 600;
const TEST_MS = 180_000;

const { nodes, directory, leaderAmong, connectTo, ask, untilReplies } = slowNodes();

/** The settings of a node that the others reach through a long line. */
async function distantPlace() {
  const [port, line] = [freePort(), new SlowLine(100 * MBIT, ROUND_TRIP_MS)];
  // A whole round trip would add to the step of TLS, and leave a busy machine too little time.
  line.connectMs = ROUND_TRIP_MS / 3;
  onTestFinished(() => line[Symbol.dispose]());
  const { tls, access } = nodes.credentials;
  const ADDRESS = `127.0.0.1:${await line.listen(port)}`;
  return { ...tls, PEER_SECRET: access.PEER_SECRET, PORT: String(port), ADDRESS };
}

test(
  "a distant group forms, forwards, publishes and fails over",
  async () => {
    const places = await Promise.all([0, 1, 2].map(distantPlace));
    const MEMBERS = places.map(({ ADDRESS }) => ADDRESS).join();
    const all = places.map((place) => nodes.start({ ...place, MEMBERS, FAILOVER_TIMEOUT: "2s" }));
    await nodes.ready(...all);
    const [leader, follower, other] = all as [GroupNode, GroupNode, GroupNode];
    await untilReplies(follower, "SET key 1", OK);

    using subscriber = connectTo(other);
    await subscriber.ask("SUBSCRIBE news");
    const [backup] = await Promise.all([
      nodes.open(follower, "GET /backup").then((response) => response.text()),
      ask(follower, "PUBLISH news far"),
    ]);
    expect(backup).toContain('{"key":"key"');
    expect(await subscriber.reply()).toEndWith(bulk("far"));
    expect(all.flatMap((node) => logged(node, "forward.failed"))).toEqual([]);

    leader.kill("SIGSTOP");
    const next = await waitUntil(() => leaderAmong([follower, other]), { what: "a new leader" });
    await untilReplies(next, "GET key", bulk("1"));
  },
  TEST_MS,
);

test(
  "distant workers reach their controller, and serve each other's keys",
  async () => {
    const [controller, places] = [
      await distantPlace(),
      await Promise.all([0, 1].map(distantPlace)),
    ];
    const shape = { PARTITIONS: "1", REPLICAS: "1" };
    const WORKERS = places.map(({ ADDRESS }) => ADDRESS).join();
    nodes.start({ ...controller, ...shape, ROLE: "controller", DATA_DIR: directory(), WORKERS });
    const workers = places.map((place, at) =>
      nodes.start({ ...place, ...shape, NODE_ID: `w${at}`, CONTROLLER: controller.ADDRESS }),
    );
    await nodes.ready(...workers);
    const primary = await waitUntil(() => leaderAmong(workers), { what: "a primary" });
    const other = workers.find((worker) => worker !== primary) as GroupNode;
    await untilReplies(other, "SET key 1", OK);

    const [listed, watch] = await Promise.all([
      nodes.ask(other, "GET /kv"),
      nodes.open(other, "GET /watch"),
    ]);
    expect(listed.body).toMatchObject({ items: [{ key: "key" }] });
    const events = readEvents(watch.body as ReadableStream<Uint8Array>);
    expect((await events.next()).value).toMatchObject({ event: "put" });
    await events.return();
  },
  TEST_MS,
);
