/** An in-memory group whose members can be added and removed. */
import type { NodeSettings } from "#core/replication/options.ts";
import {
  Member,
  MemoryCluster,
  type MemoryClusterOptions,
} from "../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../support/in-process/writes.ts";

export class Changing extends MemoryCluster {
  readonly all: Member[] = [this.leader, ...this.followers];
  written = 0;

  static async start(
    voters: number,
    settings: Partial<NodeSettings> = {},
    options: Partial<MemoryClusterOptions> = {},
  ): Promise<Changing> {
    const writeQuorum = Math.floor(voters / 2);
    const group = new Changing({ followers: voters - 1, writeQuorum, ...options });
    for (const member of group.all) {
      Object.assign(member.settings, { failoverMs: 1_000, defaultQuorum: true, ...settings });
    }
    await group.start();
    await group.clock.advance(1_000);
    return group;
  }

  get leading(): Member {
    const found = this.all.find((member) => member.running && member.node.group.leader);
    if (found === undefined) throw new Error("there is no leader");
    return found;
  }

  /** Starts an empty node that is not a member yet. */
  startNew(nodeId: string): Member {
    const place = { nodeId, address: `http://${nodeId}`, role: "follower" as const, followers: [] };
    const member = new Member(this, { ...this.leader.settings, ...place });
    member.start();
    this.all.push(member);
    return member;
  }

  async add(nodeId: string, readOnly = false): Promise<Member> {
    const member = this.startNew(nodeId);
    await this.outcome(this.leading.service.members.add(member.settings.address, { readOnly }));
    await this.untilHolds(() => this.list().changing === null && member.service.readiness().ready);
    return member;
  }

  remove(node: string) {
    return this.outcome(this.leading.service.members.remove(node));
  }

  list() {
    return this.leading.service.members.list();
  }

  roles(): string {
    return this.list()
      .members.map(({ name, role }) => `${name}:${role}`)
      .join(" ");
  }

  /** Writes at the leader throughout `change`. Any failed write fails the test. */
  async underLoad(change: () => Promise<unknown>): Promise<void> {
    let isOver = false;
    const load = (async () => {
      for (; !isOver; this.written++) {
        await putAt(this.leading.service, `k${this.written}`, "1");
        await new Promise<void>((resolve) => this.clock.after(1, resolve));
      }
    })();
    await change();
    isOver = true;
    await this.outcome(load);
  }

  async untilLed(): Promise<void> {
    const takesWrites = (member: Member) =>
      member.running && member.node.group.leader && member.service.readiness().ready;
    await this.untilHolds(() => this.all.some(takesWrites));
  }
}
