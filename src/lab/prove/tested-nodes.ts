/** The nodes that `kvnode prove` tests: the members of a group, or the workers of a cluster. */
import { type Random, randomBelow } from "../../base/random.ts";
import { findGroup } from "../../cli/group.ts";
import type { NodeClient, Reply } from "../../cli/node-client.ts";
import { findPartitioned, reachWorkers } from "../../cli/partitioned/cluster-status.ts";
import { nameOf } from "../../diagnosis/group.ts";

/** A node and the client that reaches it from this machine. */
export interface TestedNode {
  readonly id: string;
  /** The URL by which the other nodes know it. */
  readonly address: string;
  readonly client: NodeClient;
}

export class TestedNodes {
  readonly all: readonly TestedNode[];
  /** Set for a partitioned cluster, where any worker accepts a write and forwards it. */
  readonly controller: NodeClient | undefined;
  /** The group's leader, or undefined while none is known. */
  #leader: TestedNode | undefined;

  constructor(
    all: readonly TestedNode[],
    { leader, controller }: { leader?: TestedNode | undefined; controller?: NodeClient },
  ) {
    this.all = all;
    this.#leader = leader;
    this.controller = controller;
  }

  get leader(): TestedNode | undefined {
    return this.#leader;
  }

  /** Picks the node for the next request. If no leader is known, any node can report it. */
  choose(isWrite: boolean, random: Random): TestedNode {
    const any = this.all[randomBelow(random, this.all.length)] as TestedNode;
    return isWrite && this.controller === undefined ? (this.#leader ?? any) : any;
  }

  /** Records a new leader. */
  leads(node: TestedNode): void {
    this.#leader = node;
  }

  /** Updates the known leader from a response. `reply` is undefined if there was none. */
  observe(asked: TestedNode, reply: Reply | undefined): void {
    const { error, leader } = reply?.body ?? {};
    if (error === "not_leader") this.#leader = this.all.find(({ address }) => address === leader);
    else if (reply === undefined && asked === this.#leader) this.#leader = undefined;
  }
}

/** Finds all nodes that respond. Throws CommandError if the given node does not. */
export async function findNodes(asked: NodeClient): Promise<TestedNodes> {
  const cluster = await findPartitioned(asked);
  if (cluster !== undefined) {
    const { controller, status } = cluster;
    const reached = await reachWorkers(controller, status.workers);
    const workers = status.workers.flatMap(({ id, address }) => {
      const client = reached.get(id);
      return client === undefined ? [] : [{ id, address, client }];
    });
    return new TestedNodes(workers, { controller });
  }
  const { members, leader } = await findGroup(asked);
  const answering = members.filter(({ status }) => status !== undefined);
  const nodes = answering.map((member) => {
    return { id: nameOf(member), address: member.address, client: asked.at(member.url) };
  });
  return new TestedNodes(nodes, { leader: leader && nodes[0] });
}
