/** The nodes that `kvnode prove` asks: those of a group, with who leads it, or workers. */
import { type Random, randomBelow } from "../../base/random.ts";
import { findGroup, nameOf } from "../../cli/group.ts";
import type { NodeClient, Reply } from "../../cli/node-client.ts";
import { findPartitioned, reachWorkers } from "../../cli/partitioned/cluster-status.ts";

/** One node, as it is reached from here. */
export interface TestedNode {
  readonly id: string;
  /** URL by which the others know it. */
  readonly address: string;
  readonly client: NodeClient;
}

export class TestedNodes {
  readonly all: readonly TestedNode[];
  /** Of a partitioned cluster, where any worker takes a write and sends it to whom it concerns. */
  readonly controller: NodeClient | undefined;
  /** Of a group; undefined while nobody is known to lead. */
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

  /** Whom to ask next; without a known leader anybody may name it. */
  choose(isWrite: boolean, random: Random): TestedNode {
    const any = this.all[randomBelow(random, this.all.length)] as TestedNode;
    return isWrite && this.controller === undefined ? (this.#leader ?? any) : any;
  }

  /** This one has taken over. */
  leads(node: TestedNode): void {
    this.#leader = node;
  }

  /** Learns from an answer who leads; undefined: none came. */
  heard(asked: TestedNode, reply: Reply | undefined): void {
    const { error, leader } = reply?.body ?? {};
    if (error === "not_leader") this.#leader = this.all.find(({ address }) => address === leader);
    else if (reply === undefined && asked === this.#leader) this.#leader = undefined;
  }
}

/** All nodes that answer; throws CommandError where the one that is asked does not. */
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
  const { members, leader } = await findGroup(asked.url, asked.timeoutMs);
  const answering = members.filter(({ status }) => status !== undefined);
  const nodes = answering.map((member) => {
    return { id: nameOf(member), address: member.address, client: asked.at(member.url) };
  });
  return new TestedNodes(nodes, { leader: leader && nodes[0] });
}
