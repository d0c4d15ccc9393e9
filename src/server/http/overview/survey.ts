/** Asks the nodes of a group or cluster for their status, with the token of the client. */

import { timeoutSignal } from "#base/clock.ts";
import { isSamePlace } from "#base/endpoints/loopback.ts";
import { onBehalfOf } from "#base/net/http-relay.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { Overview } from "#core/contracts/api/overview.ts";
import type {
  ControllerName,
  ControllerStatus,
  StatusAnswer,
  WorkerStatus,
} from "#core/contracts/api/status.ts";
import { askedSince } from "../../diagnosis/clocks.ts";
import { clusterOverview } from "../../diagnosis/cluster-overview.ts";
import { addressesOf, groupOf, leaderAmong, type Member } from "../../diagnosis/group.ts";
import { groupOverview } from "../../diagnosis/group-overview.ts";
import { type Report, surveyGroup, surveyWorkers } from "../../diagnosis/survey.ts";
import { createProxy, nodeAt } from "../forwarding/proxy.ts";

/**
 * A node that takes longer than this counts as silent, so that it does not delay the overview of
 * the other nodes.
 */
const TIMEOUT_MS = 800;

export class Survey {
  readonly #proxy = createProxy(0);
  /** The last result, which supplies the names of nodes that no longer respond. */
  last: Overview | undefined;

  /** Surveys the group of `own`, or of whichever nodes at `addresses` respond. */
  async group(request: Request, start: { own?: StatusAnswer; addresses?: readonly string[] }) {
    const { own, addresses } = start;
    const known = (address: string) => {
      const lastName = this.last?.nodes.find((node) => node.address === address)?.name;
      return { address, url: address, lastName };
    };
    const ask = async (address: string) => {
      return { ...known(address), ...(await this.#ask<StatusAnswer>(request, address)) };
    };
    const self = own
      ? [{ ...known(own.address ?? ""), status: askedSince(performance.now(), own) }]
      : [];
    const found = withoutAliases(await surveyGroup(ask, self, addresses));
    const nodes = own ? found : withoutOutsiders(found);
    const entry = own ? nodes[0] : nodes.find(({ status }) => status && !status.removed);
    this.last = groupOverview(groupOf(entry, nodes));
    return this.last;
  }

  /** Surveys a cluster. `workers` are the ones to show if the controller does not respond. */
  async cluster(
    request: Request,
    start: {
      readonly controller: ControllerName;
      /** The controller's own report, if it is this process. */
      readonly own?: Report<ControllerStatus>;
      readonly workers?: readonly ControllerName[];
    },
  ) {
    const { address } = start.controller;
    const { status, unavailable, foreignName } =
      start.own ?? (await this.#ask<ControllerStatus>(request, address));
    const last = (wanted: string) =>
      (this.last?.nodes ?? []).flatMap(({ role, name, address }) =>
        role === wanted ? { id: name, address } : [],
      );
    const known = [...(start.workers ?? []), ...last("worker")];
    const workers = status?.workers ?? [...new Map(known.map((one) => [one.id, one])).values()];
    const ask = (worker: ControllerName) =>
      this.#ask<StatusAnswer<WorkerStatus>>(request, worker.address);
    const reports = await surveyWorkers(ask, workers);
    const controller = status
      ? (status.election?.leader ?? { id: status.node, address })
      : ((start.own ? undefined : last("controller")[0]) ?? start.controller);
    this.last = clusterOverview({ controller, status, unavailable, foreignName, workers, reports });
    return this.last;
  }

  async #ask<Status>(client: Request, address: string): Promise<Report<Status>> {
    const request = onBehalfOf(client, { signal: timeoutSignal(systemClock, TIMEOUT_MS) });
    const startMs = performance.now();
    try {
      const response = await this.#proxy(request, nodeAt(address, "The node"), "status?data=false");
      // Among themselves, nodes write addresses with http:// even if they use TLS.
      const body = JSON.parse((await response.text()).replaceAll("https://", "http://"));
      if (response.ok && typeof body.role === "string") {
        return { status: askedSince(startMs, body) };
      }
      const unavailable = body.error === "controller_unavailable" ? body.message : undefined;
      const foreignName = body.error === "foreign_page" ? body.message : undefined;
      return { isLoading: body.loading !== undefined, unavailable, foreignName };
    } catch {
      return {};
    }
  }
}

/**
 * Removes nodes that were found twice, and keeps the address that the members list. Duplicates
 * occur without ADDRESS: a node then reports a loopback address, while the others list it under a
 * host name.
 */
function withoutAliases(nodes: readonly Member[]): Member[] {
  const listed = new Set(nodes.flatMap(({ status }) => status?.members ?? []));
  const isSame = ({ status: one }: Member, { status: other }: Member) =>
    one !== undefined && one.node === other?.node && one.address === other.address;
  return nodes.filter(
    (node) =>
      listed.has(node.address) ||
      !nodes.some((other) => listed.has(other.address) && isSame(node, other)),
  );
}

/**
 * Drops the nodes that a working leader does not list. A node without a disk forgets its removal
 * when it restarts, and then calls itself a follower.
 */
function withoutOutsiders(nodes: readonly Member[]): readonly Member[] {
  const leader = leaderAmong(nodes);
  if (!leader?.status?.ready) return nodes;
  const listed = [leader.address, ...addressesOf(leader)];
  return nodes.filter(({ address }) => listed.some((one) => isSamePlace(one, address)));
}
