/**
 * The heartbeat protocol: a worker sends its state, and the controller responds with assignments.
 * Both messages are idempotent, so the next heartbeat makes up for a lost one.
 */

import {
  about,
  anyObject,
  type Fields,
  flag,
  list,
  object,
  optional,
  orElse,
  rare,
  real,
  TRUE,
  type TypeOf,
  text,
  textsByName,
  whole,
} from "../schema.ts";
import { type Assignment, CLUSTER_IDENTITY } from "./assignment.ts";
import { DISK } from "./disk.ts";

/** The protocol version. A controller rejects any other. */
export const HEARTBEAT_PROTOCOL = 1;

/**
 * The shorter heartbeat interval that applies while requests wait for a newer partition map, before
 * the first map, while a partition lacks its primary or its quorum, and after a map change. Moving
 * a partition takes several steps, and each would otherwise wait for a full interval.
 */
export const FAST_INTERVAL_MS = 200;

/** The most partitions and replicas in a heartbeat. The settings have the same limits. */
const PARTITIONS_MAX = 65_536;
const REPLICAS_MAX = 31;
/**
 * The most followers in a report, which is more than any partition's members and learners. The
 * controller keeps reports in memory, so they need a limit.
 */
const FOLLOWERS_MAX = 1_000;

const NAME = text("w1", { pattern: "^[A-Za-z0-9._-]{1,64}$" });
const ID = text("5f0c7a9be1d24c11", { maxLength: 64 });
const COUNT = whole(1, { minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const AMOUNT = real(1, { minimum: 0 });

const FOLLOWER_REPORT = object({
  worker: NAME,
  copy: about(COUNT, "The replica number that the primary's link refers to."),
  connected: flag(true),
  synced: flag(true, "It has everything that its primary has, except for `lagEntries`."),
  lagEntries: AMOUNT,
  lagging: optional(flag(false, "It lacks more than the writes in flight.")),
});
export type FollowerReport = TypeOf<typeof FOLLOWER_REPORT>;

const LEAD_REPORT = object({
  generation: COUNT,
  epoch: about(AMOUNT, "The exact epoch, as used in versions."),
  open: flag(true, "A write quorum has every write that earlier generations acknowledged."),
  founded: flag(false, "It bootstrapped the group, because every member that responded was empty."),
  possibleLosses: about(
    COUNT,
    "How often this process has warned of a possible loss here, or 0 if no warning stands.",
  ),
  followers: orElse([], list(FOLLOWER_REPORT, { maxItems: FOLLOWERS_MAX })),
});
export type LeadReport = TypeOf<typeof LEAD_REPORT>;

const REPLICA_REPORT = object({
  partition: whole(7, { minimum: 0, maximum: PARTITIONS_MAX - 1 }),
  copy: about(COUNT, "The replica number, which increases with each new replica of the partition."),
  blank: flag(false, "The replica is empty."),
  synced: about(COUNT, "The generation that its state comes from, or 0 if it is empty."),
  leads: optional(LEAD_REPORT, "Present while the replica is the primary."),
  advancing: rare(flag(true), "Its election or its followers wait for data that is arriving."),
});
export type ReplicaReport = TypeOf<typeof REPLICA_REPORT>;

function setting(byDefault: number, maximum: number) {
  return orElse(byDefault, whole(byDefault, { minimum: 1, maximum }));
}

const SETTINGS = object(
  {
    partitions: setting(64, PARTITIONS_MAX),
    replicas: setting(3, REPLICAS_MAX),
    writeQuorum: setting(2, REPLICAS_MAX),
  },
  "The worker's own settings. The cluster adopts those of the first worker to register.",
);

/** A kvnode worker sends every field. For compatibility, only `id` and `address` are required. */
export const HEARTBEAT = object({
  id: about(NAME, "The worker's permanent, unique name."),
  address: text("http://worker1:8001", "The address at which other nodes reach the worker."),
  protocol: orElse(HEARTBEAT_PROTOCOL, whole(HEARTBEAT_PROTOCOL)),
  featureLevelMax: rare(whole(8, { minimum: 0, maximum: 255 }), "The highest level it supports."),
  cluster: orElse(
    "",
    text("kvnode", {
      pattern: "^[A-Za-z0-9._-]{0,64}$",
      description: "The cluster name. Unless it is empty, it must match the controller's.",
    }),
  ),
  instance: orElse("", about(ID, "Changes when the worker restarts.")),
  serial: rare(COUNT, "Rises with each heartbeat of this instance. An older one is ignored."),
  challenge: rare(AMOUNT, "The `challenge` of the last response, if it had one."),
  clusterId: rare(ID, "The cluster that the worker's data belongs to, if it has data."),
  settings: orElse({}, SETTINGS),
  mapVersion: orElse(0, about(COUNT, "The newest map version that the worker has applied.")),
  stopping: orElse(
    false,
    flag(false, "It is about to stop, and wants to hand over its primaries."),
  ),
  disk: rare(DISK),
  refusing: rare(
    list(NAME, { maxItems: PARTITIONS_MAX }),
    "The primaries that the worker has lost, and whose ports refuse its connections.",
  ),
  copies: orElse(
    [],
    list(REPLICA_REPORT, {
      maxItems: PARTITIONS_MAX,
      description: "The reports that have changed since the last successful heartbeat, or all.",
    }),
  ),
  complete: orElse(false, flag(false, "Whether `copies` covers all of the worker's replicas.")),
});
export type Heartbeat = TypeOf<typeof HEARTBEAT>;

export const HEARTBEAT_ANSWER = {
  cluster: CLUSTER_IDENTITY,
  mapVersion: whole(0, "The version of the map after these assignments."),
  assignments: list(anyObject<Assignment>(), {
    example: [],
    description: "Those of any partition that have changed since the worker's `mapVersion`.",
  }),
  wantsAll: flag(true, "Asks for all replica reports in the next heartbeat."),
  challenge: rare(
    AMOUNT,
    "For a heartbeat with a `serial` and a new `instance`: its reports were ignored, and the " +
      "next heartbeat must repeat this number, which shows that the process is still running.",
  ),
  successors: rare(
    flag(true),
    "For a worker that is stopping: whether it should wait, because others will soon lead its " +
      "partitions or hold the data that depends on its replicas.",
  ),
  expectsChange: rare(TRUE, "A primary has gone silent, so the worker should ask again soon."),
  spares: rare(
    textsByName({}, "By ID, the addresses of the running workers that no assignment names."),
  ),
  featureLevel: rare(whole(8, "The cluster's feature level.")),
};
export type HeartbeatAnswer = Fields<typeof HEARTBEAT_ANSWER>;

/** A worker's client for the controller. Rejects on a timeout or an error response. */
export interface ControllerPort {
  /** The URL of the controller that gets the next heartbeat, if that can change. */
  readonly address?: string;
  heartbeat(heartbeat: Heartbeat): Promise<HeartbeatAnswer>;
}

/**
 * The message by which a worker tells a controller that it is up, if its heartbeats go to another
 * controller.
 */
export type Presence = Pick<Heartbeat, "id" | "address">;

/** A worker's client for one of the controllers in CONTROLLER. */
export interface ListedController extends ControllerPort {
  readonly address: string;
  /**
   * Tells the controller that the worker is up. Resolves to whether that controller is the leader
   * elected in etcd.
   */
  announce(presence: Presence): Promise<boolean>;
}

/**
 * The error message for a worker whose data belongs to another cluster. `own` is the controller's
 * cluster ID, or undefined if it has no cluster yet. The message must never advise deleting the
 * data, which may be the only copy. `shared` says that the controller uses etcd.
 */
export function keepsOtherData(
  worker: { readonly id: string; readonly clusterId: string },
  own: string | undefined,
  shared = false,
): string {
  const { id, clusterId } = worker;
  const controller = own === undefined ? "has no cluster yet" : `belongs to cluster ${own}`;
  const remedy = shared
    ? `give the controller the etcd or the DATA_DIR that holds ${clusterId}`
    : `start the controller with the DATA_DIR of ${clusterId}`;
  return (
    `${id} has data from cluster ${clusterId}, but this controller ${controller}: ${remedy}, ` +
    `or set CONTROLLER on ${id} to that ` +
    `cluster's controller. Keep the data on ${id}, which continues to serve it.`
  );
}
