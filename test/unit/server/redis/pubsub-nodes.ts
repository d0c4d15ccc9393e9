/** Pub/sub at the three nodes of a group in virtual time, with links that can lose frames. */
import { silentLogger } from "#base/logging/log.ts";
import { createBudgets } from "#base/memory/budgets.ts";
import type { Link, Network } from "#core/links/network.ts";
import { groupDirectory } from "#core/routing/peers/directory.ts";
import { Mesh } from "#core/routing/peers/mesh.ts";
import { Channels } from "#server/redis/pubsub/channels.ts";
import type { Kind } from "#server/redis/pubsub/envelope.ts";
import { Mailbox } from "#server/redis/pubsub/mailbox.ts";
import { Subscriber } from "#server/redis/pubsub/subscriber.ts";
import { Outbox } from "#server/redis/resp/outbox.ts";
import type { Token } from "#server/security/tokens.ts";
import { type Member, startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import type { VirtualWorld } from "../../../support/in-process/virtual-world.ts";

const MIB = 1024 * 1024;

interface Options {
  readonly pendingBytes?: number;
  readonly redisDiscovery?: "cluster";
}

export async function pubsubGroup(options: Options = {}) {
  const world = await startMemoryCluster({ followers: 2, writeQuorum: 1 });
  const members = [world.leader, ...world.followers];
  await world.untilHolds(() => members.every(({ node }) => groupDirectory(node).identity()));
  const start = (member: Member, own = options) => startPubsub(world, member, own);
  const pass = (ms: number) => world.clock.runUntil(() => false, ms);
  return { world, start, pass, a: start(world.leader), b: start(world.follower(0)) };
}

function startPubsub(world: VirtualWorld, { node }: Member, options: Options) {
  const { clock } = node;
  const { network, ...faults } = faultyNetwork(world.network);
  const parts = { clock, logger: silentLogger };
  const peers = new Mesh({ ...parts, node, directory: groupDirectory(node), network });
  const channels = new Channels({
    ...parts,
    ...options,
    peers,
    budgets: createBudgets({ pendingBytes: 64 * MIB, maxValueBytes: MIB, ...options }, clock),
    maxMemoryBytes: 512 * MIB,
    subscriberBytesMax: 32 * MIB,
  });
  const stopChecks = clock.every(1_000, () => channels.others.check());
  return {
    ...faults,
    address: node.hello.address,
    peers,
    channels,
    publish: (channel: string, message = "m") => channels.publish(channel, message),
    subscribe: (names: string | string[], kind: Kind = "channel", prefix = "") =>
      subscribe(channels, { names: [names].flat(), kind, prefix }),
    kill() {
      stopChecks();
      peers.close();
    },
  };
}

function faultyNetwork(real: Network) {
  const links: Link[] = [];
  const forgotten = new Set<Link>();
  const seen = { frames: 0, isBlocked: false, blockedAddress: "" };
  const network: Network = {
    connect(address, events) {
      let isOpen = true;
      const closed: typeof events.closed = (...why) => {
        if (!isOpen) return;
        isOpen = false;
        events.closed(...why);
      };
      const link = real.connect(address, Object.create(events, { closed: { value: closed } }));
      const [send, close] = [link.send.bind(link), link.close.bind(link)];
      const isLost = () => seen.isBlocked || address === seen.blockedAddress || forgotten.has(link);
      links.push(link);
      link.send = (message) => {
        seen.frames += 1;
        return isLost() ? 0 : send(message);
      };
      link.close = (reason) => (isLost() ? closed(reason) : close(reason));
      return link;
    },
  };
  return {
    network,
    seen,
    /** Like a firewall that drops the packets of the open links, but allows new ones. */
    forgetLinks() {
      for (const link of links) forgotten.add(link);
    },
    resetLinks() {
      for (const link of links.splice(0)) link.close("reset");
    },
  };
}

function subscribe(channels: Channels, wanted: { names: string[]; kind: Kind; prefix: string }) {
  const { names, kind, prefix } = wanted;
  const state = { isClosed: false, messages: 0, close };
  function close(): void {
    state.isClosed = true;
    subscriber.close();
  }
  function write(bytes: Buffer): number {
    state.messages += bytes.toString("latin1").split("message\r\n").length - 1;
    return bytes.length;
  }
  const mailbox = new Mailbox({
    socket: { write, terminate: close },
    earlier: new Outbox({ write: () => 0 }),
    address: "client",
    ledger: channels.deliveries,
    isListening: () => true,
  });
  const token = { prefix, revoked: new AbortController().signal } as Token;
  const client = {
    protocol: 2,
    token,
    quits: false,
    ip: "::1",
    controls: { kill: close },
  } as const;
  const subscriber = new Subscriber(client, channels, mailbox);
  Array.from(subscriber.subscribe(kind, names));
  return state;
}
