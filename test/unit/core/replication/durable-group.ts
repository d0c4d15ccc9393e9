/** A changing group whose nodes have disks, and run the checks of a real process. */
import { MembershipCheck } from "#core/replication/node/membership-check.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { AutoJoin } from "#core/routing/group/auto-join.ts";
import type { InspectedDisk } from "../../../simulation/world/inspected-disk.ts";
import { Member } from "../../../support/in-process/memory-cluster.ts";
import { VirtualDisks } from "../../../support/in-process/virtual-disks.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";
import { Changing } from "./changing-cluster.ts";

const hasSettled = (member: Member) =>
  member.running && member.node.group.leader?.memberChanges.settled;

/** The group has the key `price` with the value 1. */
export async function startDurable(voters: number, settings: Partial<NodeSettings> = {}) {
  const disks = new VirtualDisks();
  const log = recordedLog();
  const group = await Changing.start(voters, settings, { ...disks, logger: log.logger });
  const checks = new Map<Member, MembershipCheck>();
  function runChecks(member: Member): MembershipCheck {
    const { node } = member;
    const check = new MembershipCheck({ ...group, node, clock: node.clock });
    checks.set(member, check);
    check.start();
    new AutoJoin(node, log.logger).start();
    return check;
  }
  function stop(...members: Member[]): void {
    for (const member of members.filter(({ running }) => running)) {
      const { node } = member;
      checks.get(member)?.stop();
      member.stop();
      node.close();
    }
  }
  function restart(member: Member, change: Partial<NodeSettings> = {}): void {
    stop(member);
    member.start(change);
    runChecks(member);
  }
  const put = (key: string, value: string) =>
    group.outcome(putAt(group.leading.service, key, value));
  for (const member of group.all) runChecks(member);
  await put("price", "1");
  await group.clock.advance(1_000);
  return {
    group,
    log,
    put,
    stop,
    restart,
    /** Like a real process, asks the nodes in the settings before it starts. */
    async restartListening(member: Member, change: Partial<NodeSettings>): Promise<void> {
      stop(member);
      member.create(change);
      await group.outcome(runChecks(member).listen());
      member.node.start();
    },
    /** Starts a node that was only created. */
    run(member: Member): void {
      member.node.start();
      runChecks(member);
    },
    disk: ({ settings: { nodeId } }: Member) => disks.of(nodeId),
    /** Gives a stopped node an empty disk. */
    erase: ({ settings: { nodeId } }: Member) => disks.delete(nodeId),
    /** Stops the node, and gives it a copy of this disk. */
    mount(member: Member, disk: InspectedDisk): void {
      stop(member);
      disks.set(member.settings.nodeId, disk.copy());
    },
    /** Starts an empty node whose MEMBERS lists the others and itself. */
    startNew(nodeId: string, change: Partial<NodeSettings> = {}): Member {
      const address = `http://${nodeId}`;
      const members = [...group.all.map(({ settings }) => settings.address), address];
      const place = { nodeId, address, members, role: "follower" as const, followers: [] };
      const member = new Member(group, { ...group.leader.settings, ...place, ...change });
      group.all.push(member);
      restart(member);
      return member;
    },
    add: ({ settings: { address } }: Member, readOnly = false) =>
      group.outcome(group.leading.service.members.add(address, { readOnly })),
    /** Waits until the group has this many members, and all running ones of them are ready. */
    untilMembers: (count: number) =>
      group.untilHolds(() => {
        if (!group.all.some(hasSettled)) return false;
        const { members, changing } = group.list();
        const isReady = (member: Member) =>
          !member.running ||
          !members.some(({ address }) => address === member.settings.address) ||
          member.service.readiness().ready;
        return members.length === count && changing === null && group.all.every(isReady);
      }),
    /** Restarts the leader until there have been this many elections. */
    async elect(times: number): Promise<void> {
      for (let count = 0; count < times; count++) {
        restart(group.leading);
        await group.untilLed();
      }
    },
  };
}

export type DurableGroup = Awaited<ReturnType<typeof startDurable>>;
