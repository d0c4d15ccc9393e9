/** Asks the nodes of a group or cluster for their status, with the token of the client. */
import type { Overview } from "../../api/overview.ts";
import type {
  ControllerName,
  ControllerStatus,
  StatusAnswer,
  WorkerStatus,
} from "../../api/status.ts";
import { clusterOverview } from "../../diagnosis/cluster-overview.ts";
import { addressesOf, groupOf, type Member } from "../../diagnosis/group.ts";
import { groupOverview } from "../../diagnosis/group-overview.ts";
import { MEMBERS_MAX } from "../../entries/membership.ts";
import { createProxy } from "../forwarding/proxy.ts";

/** A slower node counts as silent, so that it does not hold up the picture of the others. */
const TIMEOUT_MS = 800;

/** A node's response. It has a status only if it is a kvnode that has finished loading. */
interface Answer<Status> {
  readonly status: Status | undefined;
  readonly isLoading: boolean;
}

const SILENT = { status: undefined, isLoading: false } as const;

export class Survey {
  readonly #proxy = createProxy(0, { bodyMsMax: null });
  /** The last result. It names the nodes that no longer respond. */
  last: Overview | undefined;

  /** Surveys the group of `own`, or of whichever nodes at `addresses` respond. */
  async group(request: Request, start: { own?: StatusAnswer; addresses?: readonly string[] }) {
    const { own, addresses = [] } = start;
    const found = new Map<string, Member>();
    const add = (address: string, answer: Answer<StatusAnswer>) => {
      const lastName = this.last?.nodes.find((node) => node.address === address)?.name;
      const unknown = { problem: undefined, isHostUnknown: false, follower: undefined };
      found.set(address, { address, url: address, lastName, ...unknown, ...answer });
    };
    if (own !== undefined) add(own.address ?? "", { status: own, isLoading: false });
    let next = [...addresses, ...[...found.values()].flatMap(addressesOf)];
    // A second round finds the members that only some of the nodes know yet.
    for (let round = 0; round < 2; round++) {
      const asked = [...new Set(next)].filter((one) => !found.has(one)).slice(0, MEMBERS_MAX);
      const answers = await Promise.all(asked.map((one) => this.#ask<StatusAnswer>(request, one)));
      for (const [index, address] of asked.entries()) add(address, answers[index] ?? SILENT);
      next = [...found.values()].flatMap(addressesOf);
    }
    const nodes = withoutAliases([...found.values()]);
    const [first] = nodes;
    const entry = own ? first : nodes.find(({ status }) => status && !status.removed);
    this.last = groupOverview(groupOf(entry, nodes));
    return this.last;
  }

  /** Surveys a cluster. `workers` are the ones to show if the controller does not respond. */
  async cluster(
    request: Request,
    start: {
      readonly controller: ControllerName;
      /** The controller's status, if this process is the leading controller. */
      readonly own?: ControllerStatus | undefined;
      readonly workers?: readonly ControllerName[];
    },
  ) {
    const { address } = start.controller;
    const status = start.own ?? (await this.#ask<ControllerStatus>(request, address)).status;
    const [lastController, ...lastWorkers] = (this.last?.nodes ?? []).map((node) => {
      return { id: node.name, address: node.address };
    });
    const workers = status?.workers ?? (lastWorkers.length > 0 ? lastWorkers : start.workers) ?? [];
    const answers = await Promise.all(
      workers.map(async ({ id, address }) => {
        return { id, ...(await this.#ask<StatusAnswer<WorkerStatus>>(request, address)) };
      }),
    );
    const reports = {
      statuses: new Map(answers.flatMap(({ id, status }) => (status ? [[id, status]] : []))),
      loading: answers.filter(({ isLoading }) => isLoading).map(({ id }) => id),
    };
    const controller = status
      ? (status.election?.leader ?? { id: status.node, address })
      : (lastController ?? start.controller);
    this.last = clusterOverview({ controller, status, workers, reports });
    return this.last;
  }

  async #ask<Status>({ url, headers }: Request, address: string): Promise<Answer<Status>> {
    const authorization = headers.get("authorization");
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const request = new Request(url, { signal, headers: authorization ? { authorization } : {} });
    const target = {
      address,
      name: "The node",
      details: {},
      unreachable: "worker_unreachable",
    } as const;
    try {
      const response = await this.#proxy(request, target, "status?data=false");
      // Among themselves, nodes write addresses with http:// even if they use TLS.
      const body = JSON.parse((await response.text()).replaceAll("https://", "http://"));
      if (response.ok && typeof body.role === "string") return { status: body, isLoading: false };
      return { status: undefined, isLoading: body.loading !== undefined };
    } catch {
      return SILENT;
    }
  }
}

/**
 * Without ADDRESS, a node reports a loopback address, while the others list it under a host name.
 * It is then found twice, and the listed address is kept.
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
