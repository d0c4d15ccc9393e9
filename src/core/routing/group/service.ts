/** Assembles the service of a group member. */

import { KvError } from "#base/errors.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { LeaderForward } from "../../contracts/interfaces/forward-port.ts";
import type { KvService, ListPage } from "../../contracts/interfaces/service.ts";
import type { UsageStep } from "../../contracts/requests/prefixes.ts";
import type { WatchOptions } from "../../contracts/requests/watch.ts";
import { INCOMPLETE } from "../../entries/formats/chunks.ts";
import { isLeaving } from "../../entries/group/membership.ts";
import { EVERY_DATABASE } from "../../entries/keys/internal-keys.ts";
import type { ListOptions } from "../../entries/replica.ts";
import { cutOffError } from "../../replication/group/contact.ts";
import type { Node } from "../../replication/node/node.ts";
import { listPage } from "../list-page.ts";
import { measureUsage } from "../prefixes/usage.ts";
import { usagePage } from "../prefixes/usage-page.ts";
import { type PullMap, pull } from "../pull.ts";
import { walkKeys } from "../replicas.ts";
import { type LeaderCall, RoutedRequest } from "../routed-request.ts";
import { Router } from "../router.ts";
import { type Ranges, Service } from "../service.ts";
import { groupAdmin } from "./admin.ts";
import { confirmLeader, currentReads } from "./current-reads.ts";
import { GroupTopology, ONLY } from "./topology.ts";

/** The service that never forwards. Unless this node leads, it refuses writes with `not_leader`. */
export function createGroupService(node: Node) {
  const topology = new GroupTopology(node);
  const service = new Service(node, topology);
  return Object.assign(service, groupRanges(node, topology), groupAdmin(node, topology));
}

/** The service that forwards to the leader, and waits while there is none. */
export function createForwardingService(
  node: Node,
  { forward, clock }: { readonly forward: LeaderForward; readonly clock: ProcessClock },
): KvService & Required<Pick<KvService, "here" | "watchOutages">> {
  const topology = new GroupTopology(node);
  const router = new Router({ node, topology, forward, clock });
  node.events.on("groupChanged", () => router.wake(ONLY));
  node.events.on("followed", () => router.wake(ONLY));
  const here = createGroupService(node);
  const service = new Service(node, topology, router);
  const routed = <R, A>(call: LeaderCall<R, A>, request: R) =>
    new RoutedRequest(router, ONLY, call, request).start();
  const list: LeaderCall<ListOptions, ListPage> = {
    writes: false,
    here: async (_leader, page) => here.list(page),
    there: (port, to, page) => port.list(to, page),
  };
  const forwarding = {
    here,
    list: (page, atLeader) =>
      atLeader || here.readLevel === "linearizable"
        ? confirmLeader(service).then(() => routed(list, page))
        : listHere(here, page, () => routed(list, page)),
    ...currentReads(node, topology, service),
    async configure(change, options = {}) {
      const local = () => here.configure(change, options);
      // A leader fails immediately instead of retrying, because no other node could succeed.
      if (node.group.leader !== undefined) return local();
      const there = (_port: unknown, to: string) => forward.configure(to, change, options);
      return routed({ writes: true, here: local, there }, undefined);
    },
    watchOutages: () => router.outages.watch(),
    counters: () => ({ ...here.counters(), forwarded: router.forwarded }),
    copies: {
      keys: () => walkKeys(node),
      pull: (asked) => pull({ node, map: mapOf(node), forward, clock }, asked),
    },
  } satisfies Partial<KvService>;
  const shared = { ...groupRanges(node, topology), ...groupAdmin(node, topology) };
  return Object.assign(service, { ...shared, ...forwarding });
}

/**
 * The service without automatic failover. Followers name their leader instead of forwarding writes.
 * A read-only member does forward, because its clients may be unable to reach any other node. While
 * a member is being removed, all nodes forward and wait, because a handover briefly leaves no
 * leader to name.
 */
export function createRedirectingService(
  node: Node,
  forwarding: KvService & { readonly here: KvService },
): KvService {
  const { group } = node;
  const isRemoving = () => group.quorum?.membership?.members.some(isLeaving) === true;
  const forWrites = () =>
    isRemoving() || (group.leader === undefined && group.roster.own?.role === "read-only")
      ? forwarding
      : forwarding.here;
  return Object.assign(createGroupService(node), {
    execute: (transaction, timing) => forWrites().execute(transaction, timing),
    settle: (request, timing) => forWrites().settle(request, timing),
    deletePrefix: (options) => forWrites().deletePrefix(options),
    readLocal: (key, timing) => forwarding.readLocal(key, timing),
    list: (page) => listHere(forwarding.here, page, () => forwarding.list(page, true)),
  } satisfies Partial<KvService>);
}

function listHere(here: Ranges, page: ListOptions, atLeader: () => ReturnType<Ranges["list"]>) {
  function recover(error: unknown) {
    if (error !== INCOMPLETE) throw error;
    return atLeader();
  }
  try {
    const listed = here.list(page);
    return listed instanceof Promise ? listed.catch(recover) : listed;
  } catch (error) {
    return recover(error);
  }
}

function groupRanges({ group, clock }: Node, topology: GroupTopology): Ranges {
  function watch(options: WatchOptions) {
    topology.checkReadable();
    if (group.showsUnstored) throw watchesNeedDisk(group.storageFailure as Error);
    if (options.requireLeader && group.cutOff) throw cutOffError();
    return group.watches.watch(options);
  }
  /** Calls `read` once the keys are in order, which they usually are. */
  function inOrder<T>(read: () => T): T | Promise<T> {
    topology.checkReadable();
    const ordering = group.reads.untilKeyOrder();
    return ordering === undefined ? read() : ordering.then(() => inOrder(read));
  }
  function list(options: ListOptions) {
    const readPage = () => listPage([group.reads.walk.bind(group.reads)], options, clock);
    if (!options.isSample) return inOrder(readPage);
    topology.checkReadable();
    const page = group.replica.indexes.glance(readPage);
    return page ?? { items: group.reads.someKeys(options.limit), next: null };
  }
  async function read(step: UsageStep) {
    return inOrder(() => [usagePage({ clock, replicas: [group.reads], countsManual: true }, step)]);
  }
  return {
    watch,
    usage: (options) => measureUsage({ clock, partitions: [ONLY], read }, options),
    list,
    async streamBackup() {
      // Confirm the leadership with a read. A leader that was deposed without noticing would lack
      // the writes acknowledged since.
      await topology.leader().engine.read("");
      return { watch: watch({ prefix: EVERY_DATABASE, after: undefined }) };
    },
    async streamChanges(options) {
      const leader = topology.leader();
      await leader.engine.read("");
      const [after, shrink = 1] = [options.after?.position, options.shrink];
      const following = watch({ prefix: EVERY_DATABASE, after, follows: true, watches: shrink });
      // A leadership that has ended sends no heartbeat, so its reads would only time out.
      const confirm = async () =>
        group.leader === leader &&
        leader.engine.read("").then(
          () => true,
          () => false,
        );
      return group.watches.changesOf({ ...options, watch: following, clock, confirm });
    },
  };
}

/**
 * The error for a watch after a disk failure. A watcher keeps its state when this node crashes, so
 * it must not see unstored writes, which the crash would undo.
 */
function watchesNeedDisk(failure: Error): KvError {
  const advice =
    "Until then, this node starts no watch or read with wait, and only a backup with level=local.";
  return new KvError({ code: "storage_failed", message: `${failure.message} ${advice}` });
}

/** Presents the other members as holders of one partition, with their URLs as IDs. */
function mapOf({ group, settings }: Node): PullMap {
  const addresses = group.roster.members.map(({ address }) => address);
  const others = addresses.filter((address) => address !== settings.address);
  const members = others.map((address) => ({ worker: address, address }));
  const assignments = new Map([[ONLY, { members, learners: [], retained: [] }]]);
  return { cluster: { partitions: 1 }, assignments };
}
