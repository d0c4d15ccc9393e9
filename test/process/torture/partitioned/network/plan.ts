/** The network fault of a round in a cluster, drawn from a seed. */
import type { Random } from "#base/random.ts";
import { LOSSES, type Loss } from "../../network/plan.ts";
import { deckOf } from "../../plan.ts";

/**
 * The links that are cut. Incoming and outgoing packets are those of the first side. If there are
 * two controllers, "the controller" is the one that leads.
 */
const CUTS = [
  "a worker from all nodes",
  "a worker from the other workers",
  "a worker from the controller",
  "a worker from one other worker",
  "two workers from all other nodes",
  "the controller from all nodes",
  "the controller and a worker from all other nodes",
] as const;

const CUTS_WITH_ETCD = [
  "the controller and a worker from etcd and the workers",
  "the controller from the workers",
  "etcd from all nodes",
] as const;

/** Faults that do not break any link permanently. */
const DISTURBANCES = [
  "connections are reset",
  "packets are lost",
  "a worker flaps",
  "the controller flaps",
  "a worker gets another address",
  "the controller gets another address",
] as const;

export type Cut = (typeof CUTS | typeof CUTS_WITH_ETCD)[number];
export type Disturbance = (typeof DISTURBANCES)[number];
export type ClusterNetworkPlan = { readonly cut: Cut; readonly loss: Loss } | Disturbance;

/** Each fault is drawn once before any is repeated. */
export function drawClusterNetworkPlans(random: Random, etcd = false): () => ClusterNetworkPlan {
  const cuts = [...CUTS, ...(etcd ? CUTS_WITH_ETCD : [])].flatMap((cut) =>
    LOSSES.map((loss) => ({ cut, loss })),
  );
  return deckOf<ClusterNetworkPlan>(random, [...cuts, ...DISTURBANCES], () => true);
}

/** Describes a plan in one line. */
export function describeClusterNetworkPlan(plan: ClusterNetworkPlan): string {
  return typeof plan === "string" ? plan : `cut ${plan.cut}: ${plan.loss}`;
}
