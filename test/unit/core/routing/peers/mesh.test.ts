import { describe, expect, test } from "bun:test";
import { silentLogger } from "#base/logging/log.ts";
import { withScheduling } from "#base/scheduling/process-clock.ts";
import type { Node } from "#core/replication/node/node.ts";
import { CONGESTED_BYTES, RETRY_MS, SILENT_BYTES_MAX } from "#core/routing/peers/destination.ts";
import { groupDirectory, type PeerDirectory } from "#core/routing/peers/directory.ts";
import { Mesh } from "#core/routing/peers/mesh.ts";
import { ScriptCache, scriptOf } from "#server/redis/scripts/cache.ts";
import { type Member, startMemoryCluster } from "../../../../support/in-process/memory-cluster.ts";
import { startPartitioned } from "../../../../support/in-process/memory-partitioned.ts";
import type { VirtualWorld } from "../../../../support/in-process/virtual-world.ts";
import { withWallClock } from "../../../../support/stand-ins/wall-clock.ts";
import { Changing } from "../../replication/changing-cluster.ts";
import { startDurable } from "../../replication/durable-group.ts";

const MIB = 1024 * 1024;
const LARGE = "\xff".repeat(MIB);

/** A mesh that records the messages it receives, counts its frames, and answers with its name. */
function join(world: VirtualWorld, node: Node, directory: PeerDirectory) {
  const seen = { received: [] as (readonly string[])[], frames: 0, dials: 0 };
  const mesh = new Mesh({
    node,
    directory,
    clock: world.clock,
    logger: silentLogger,
    network: {
      connect(address, events) {
        const link = world.network.connect(address, events);
        const send = link.send.bind(link);
        seen.dials += 1;
        link.send = (message) => {
          seen.frames += 1;
          return send(message);
        };
        return link;
      },
    },
  });
  mesh.serve("publish", (payload) => void seen.received.push(payload));
  mesh.serve("subscriptions", () => [node.settings.nodeId]);
  const names = async () => (await world.outcome(mesh.ask("subscriptions", []))).flat().sort();
  return Object.assign(seen, { mesh, names });
}

async function group(change: Partial<PeerDirectory> = {}) {
  const world = await startMemoryCluster({ followers: 2, writeQuorum: 1 });
  const members = [world.leader, ...world.followers];
  await world.untilHolds(() => members.every(({ node }) => groupDirectory(node).identity()));
  const at = ({ node }: Member, own = {}) => join(world, node, { ...groupDirectory(node), ...own });
  const [leader, first] = [at(world.leader), at(world.follower(0), change)];
  const pass = (ms: number) => world.clock.runUntil(() => false, ms);
  return { world, at, pass, leader, first, second: at(world.follower(1)) };
}

describe("messages in a group", () => {
  test("reach every other node in order, with one turn's messages in one frame", async () => {
    const { leader, first, second } = await group();
    const sent = Array.from({ length: 1_000 }, (_, number) => [`\x00\xff${number}`, ""]);
    for (const payload of sent) first.mesh.broadcast("publish", payload);
    expect(await first.names()).toEqual(["follower2", "leader"]);
    expect([leader.received, first.received, second.received]).toEqual([sent, [], sent]);
    // A hello and a batch for each node.
    expect(first.frames).toBe(4);
  });

  test("need no leader, and may be larger than a link's window", async () => {
    const { world, leader, first, second } = await group();
    leader.mesh.close();
    world.leader.stop();
    first.mesh.broadcast("publish", [LARGE.repeat(12)]);
    expect(await first.names()).toEqual(["follower2"]);
    expect(second.received[0]?.[0] === LARGE.repeat(12)).toBe(true);
  });

  test("cost nothing while there are none", async () => {
    const { pass, first, second } = await group();
    await pass(5_000);
    expect(first.dials).toBe(0);
    await first.names();
    await pass(1_000);
    const { frames } = first;
    await pass(40_000);
    expect([first.frames, second.mesh.links]).toEqual([frames, 0]);
    expect(await first.names()).toEqual(["follower2", "leader"]);
  });

  test("reach a restarted node, without those that it missed", async () => {
    const { world, at, pass, first, second } = await group();
    await first.names();
    second.mesh.close();
    world.follower(1).stop();
    first.mesh.broadcast("publish", ["missed"]);
    const startedAtMs = world.clock.nowMs();
    expect(await first.names()).toEqual(["leader"]);
    expect(world.clock.nowMs() - startedAtMs).toBeLessThan(100);
    await pass(1_000);
    world.follower(1).start();
    const restarted = at(world.follower(1));
    await world.untilHolds(() => world.synced === 2);
    first.mesh.broadcast("publish", ["later"]);
    expect(await first.names()).toEqual(["follower2", "leader"]);
    expect(restarted.received).toEqual([["later"]]);
  });

  test("are asked of a node that has restarted since it last refused a link", async () => {
    const { world, at, pass, first, second } = await group();
    second.mesh.close();
    world.follower(1).stop();
    expect(await first.names()).toEqual(["leader"]);
    world.follower(1).start();
    at(world.follower(1));
    await pass(RETRY_MS - 10);
    expect(world.synced).toBe(2);
    expect(await first.names()).toEqual(["follower2", "leader"]);
  });

  test("are asked of a node that was silent, once it has dialed", async () => {
    const { world, pass, first, second } = await group();
    world.stall(1);
    await first.names();
    await pass(20_000);
    world.resume(1);
    await second.names();
    expect(await first.names()).toEqual(["follower2", "leader"]);
  });

  test("bring no flushed script back", async () => {
    const { world, leader, first, second } = await group();
    const loading = new ScriptCache(leader.mesh, () => {});
    const fetching = new ScriptCache(first.mesh, () => {});
    const script = scriptOf("return 1");
    loading.add(script, "load");
    await second.names();
    world.stall(1);
    const fetched = fetching.fetch(script.sha);
    await world.clock.advance(100);
    await world.outcome(Promise.all([loading.flush(), fetched]));
    expect(fetching.size).toBe(0);
  });

  test("hold a fast sender back, and lose nothing during a short pause", async () => {
    const { world, pass, first, second } = await group();
    await first.names();
    world.stall(1);
    let sent = 0;
    const sending = (async () => {
      for (; sent < 30; sent++) {
        await first.mesh.room();
        first.mesh.broadcast("publish", [LARGE]);
      }
    })();
    await pass(1_000);
    expect(sent).toBeWithin(CONGESTED_BYTES / MIB, 16);
    world.resume(1);
    await world.outcome(sending);
    await first.names();
    expect(second.received.length).toBe(30);
  });

  test("for a frozen node are bounded, and it delays only the first question", async () => {
    const { world, pass, leader, first, second } = await group();
    await first.names();
    world.stall(1);
    expect(await first.names()).toEqual(["leader"]);
    const startedAtMs = world.clock.nowMs();
    for (let count = 0; count < 40; count++) {
      first.mesh.broadcast("publish", [LARGE]);
      expect(await first.names()).toEqual(["leader"]);
      expect(first.mesh.room()).toBeUndefined();
    }
    expect(world.clock.nowMs() - startedAtMs).toBeLessThan(100);
    world.resume(1);
    await pass(100);
    expect(await first.names()).toEqual(["follower2", "leader"]);
    expect(leader.received.length).toBe(40);
    expect(second.received.length).toBeWithin(SILENT_BYTES_MAX / MIB, 20);
  });

  test("neither reach nor come from a node of another group", async () => {
    const { leader, first, second } = await group({ identity: () => ({ id: "other", slot: 1 }) });
    for (const { mesh } of [leader, first]) mesh.broadcast("publish", ["secret"]);
    expect([await leader.names(), await first.names()]).toEqual([["follower2"], []]);
    expect([leader, first, second].map(({ received }) => received.length)).toEqual([0, 0, 1]);
  });

  test("are not accepted from a member once it is removed", async () => {
    let isRemoved = false;
    const { first, second } = await group({ hasRemoved: (slot) => isRemoved && slot === 2 });
    expect(await second.names()).toEqual(["follower1", "leader"]);
    isRemoved = true;
    for (let attempt = 0; attempt < 2; attempt++) {
      second.mesh.broadcast("publish", ["late"]);
      expect(await second.names()).toEqual(["leader"]);
    }
    expect(first.received).toEqual([]);
  });

  test.each([
    ["unread", "publishes before it learns of that", true],
    ["closed", "publishes nothing", false],
  ])("end as %s if a removed member %s", async (end, _, publishes) => {
    let isRemoved = false;
    const { pass, first, second } = await group({ hasRemoved: (slot) => isRemoved && slot === 2 });
    const ends: string[] = [];
    first.mesh.watchLinks({ heard() {}, ended: (_from, how) => void ends.push(how) });
    await second.names();
    isRemoved = true;
    // A node sends its status ahead of its first published message.
    second.mesh.tellEach("subscriptions", () => ["status"]);
    await pass(100);
    if (publishes) second.mesh.broadcast("publish", ["late"]);
    expect(await second.names()).toEqual(["leader"]);
    await pass(5_000);
    expect([ends, first.received, first.mesh.links]).toEqual([[end], [], 0]);
  });

  test("arrive once at a node that has two addresses, and never at their sender", async () => {
    const addresses = () => ["http://follower1", "http://follower2", "http://alias"];
    const { world, first, second } = await group({ addresses });
    world.network.listen("http://alias", world.follower(1).node.accept);
    first.mesh.broadcast("publish", ["once"]);
    expect(await first.names()).toEqual(["follower2"]);
    expect([first.received, second.received]).toEqual([[], [["once"]]]);
  });

  test("follow the members as they are added and removed", async () => {
    const world = await Changing.start(3);
    const at = ({ node }: Member) => join(world, node, groupDirectory(node));
    const [first, second] = [at(world.follower(0)), at(world.follower(1))];
    at(world.leader);
    expect(await first.names()).toEqual(["follower2", "leader"]);
    const reader = at(await world.add("reader", true));
    await world.remove("follower2");
    await world.clock.advance(1_000);
    expect(await first.names()).toEqual(["leader", "reader"]);
    expect(await reader.names()).toEqual(["follower1", "leader"]);
    expect(await second.names()).toEqual([]);
  });

  test("arrive from a member that has returned while its links were idle", async () => {
    const { group: world, add, untilMembers } = await startDurable(3);
    const at = ({ node }: Member) => join(world, node, groupDirectory(node));
    const [leader, first, second] = [
      at(world.leader),
      at(world.follower(0)),
      at(world.follower(1)),
    ];
    expect(await second.names()).toEqual(["follower1", "leader"]);
    await world.remove("follower2");
    await add(world.follower(1));
    await untilMembers(3);
    second.mesh.broadcast("publish", ["back"]);
    await world.clock.advance(1_000);
    expect([leader.received, first.received]).toEqual([[["back"]], [["back"]]]);
  });

  test("are handled in slices by a slow receiver, which holds the sender back", async () => {
    const { world, first } = await group();
    const { node } = world.follower(1);
    const counts = { sent: 0, handled: 0, aheadMax: 0, inTurn: 0, inTurnMax: 0 };
    const { clock: real, network } = world;
    // Each message takes this node 10 ms, and a new turn 1 ms.
    const clock = withScheduling({
      ...withWallClock(real, () => 0),
      nowMs: () => real.nowMs() + 10 * counts.handled,
      endOfTurn: (run: () => void) => void real.after(1, run),
    });
    const directory = groupDirectory(node);
    new Mesh({ node, directory, network, clock, logger: silentLogger }).serve("publish", () => {
      counts.inTurnMax = Math.max(counts.inTurnMax, ++counts.inTurn);
      counts.aheadMax = Math.max(counts.aheadMax, counts.sent - counts.handled++);
      real.endOfTurn(() => {
        counts.inTurn = 0;
      });
      return undefined;
    });
    const send = async () => {
      for (; counts.sent < 400; counts.sent++) {
        await first.mesh.room();
        first.mesh.broadcast("publish", [LARGE.slice(0, MIB / 16)]);
      }
    };
    await world.outcome(send());
    await world.untilHolds(() => counts.handled === 400);
    expect(counts.inTurnMax).toBe(1);
    // The backlog, the window, and what arrived before the pause.
    expect(counts.aheadMax).toBeLessThan(15 * 16);
  });

  test("are not sent while the node is joining", async () => {
    const { first } = await group({ identity: () => undefined });
    expect([first.mesh.isJoining, await first.names(), first.dials]).toEqual([true, [], 0]);
  });
});

test("messages in a partitioned cluster also reach the workers without a replica", async () => {
  const world = await startPartitioned({ workers: 4, partitions: 1, replicas: 2, writeQuorum: 1 });
  const workers = world.workers.map(({ worker }) => worker);
  await world.untilHolds(() =>
    workers.every(({ directory }) => directory.addresses().length === 3),
  );
  const meshes = workers.map(({ node, directory }) => join(world, node, directory));
  for (const { names } of meshes) expect((await names()).length).toBe(3);
});
