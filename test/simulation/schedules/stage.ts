/**
 * The operations of a scripted schedule on a group. The group has already formed, and its only
 * faults are those that the schedule injects. See play-stage.ts for steps that time out.
 */
import type { MemberService } from "../../../src/api/members.ts";
import type { PeerMessage } from "../../../src/api/messages.ts";
import type { Operation } from "../../../src/api/operations.ts";
import type { Membership } from "../../../src/entries/membership.ts";
import type { Clients } from "../clients.ts";
import { CollectionClients } from "../collections/clients.ts";
import { requestOf } from "../collections/workload.ts";
import { createStream } from "../draw.ts";
import { Operators } from "../faults/operators.ts";
import { Victims } from "../faults/victims.ts";
import { type LoggedOperation, nameOf } from "../invariants/operation-log.ts";
import type { TransactionClients } from "../transactions/clients.ts";
import type { RequestSpec } from "../transactions/workload.ts";
import { routesBetween } from "../world/cuts.ts";
import { addressOf } from "../world/member.ts";
import type { World } from "../world/world.ts";
import { type Heal, PlayStage } from "./play-stage.ts";

/** Longer than a candidate waits for unresponsive members, but shorter than it waits for votes. */
const STEP_MS_MAX = 2_500;

export class Stage extends PlayStage<World> {
  readonly #clients: Clients;
  readonly #transactions: TransactionClients;
  readonly #operators: Operators;
  readonly #cues: ((message: PeerMessage, from: number, to: number) => void)[] = [];

  constructor(world: World, clients: Clients, transactions: TransactionClients) {
    super(world, STEP_MS_MAX);
    this.#clients = clients;
    this.#transactions = transactions;
    const random = createStream(world.parameters.seed, "schedule");
    this.#operators = new Operators(world, random, new Victims(world, random));
    world.listeners.push((message, from, to) => {
      for (const cue of this.over ? [] : this.#cues) {
        cue(message, from, to);
      }
    });
  }

  protected override startAll(): void {
    for (const member of this.world.members.filter(({ process }) => process === undefined)) {
      member.start();
    }
  }

  /** Cuts both directions between two sets of nodes. */
  cut(these: readonly number[], those: readonly number[]): Heal {
    return this.cutRoutes(routesBetween(these, those));
  }

  /** Closes the link between two nodes. Messages in flight are lost, and both notice at once. */
  breakLink(one: number, other: number): void {
    const ends = [one, other];
    const isBetween = (here: number, there: number) => {
      return here !== there && ends.includes(here) && ends.includes(there);
    };
    this.world.network.breakLinks(isBetween, 0);
  }

  /** Makes this node's hostname resolve to another node, or to none. */
  misroute(slot: number, to: number | undefined): Heal {
    const target = to === undefined ? undefined : addressOf(to);
    return this.misrouteTo(`node${slot}`, addressOf(slot), target);
  }

  /** Blocks messages in one direction only. */
  cutOneWay(from: number, to: number): Heal {
    return this.cutRoutes([{ from, to }]);
  }

  /** Calls `act` at the moment the first matching message is sent. */
  onceSent(type: PeerMessage["type"], from: number, to: number, act: () => void): void {
    let done = false;
    this.#cues.push((message, sender, receiver) => {
      if (!done && message.type === type && sender === from && receiver === to) {
        done = true;
        act();
      }
    });
  }

  kill(slot: number): void {
    this.world.member(slot).kill("process");
  }

  /** Crashes the node during its next commit, so that the transaction is lost. */
  dieAtNextCommit(slot: number): void {
    const { disk } = this.world.member(slot);
    if (disk !== undefined) {
      disk.conditions.crash = "before";
    }
  }

  isRunning(slot: number): boolean {
    return this.world.member(slot).process !== undefined;
  }

  start(slot: number): void {
    this.world.member(slot).start();
  }

  /** Kills the node, erases its disk and restarts it. */
  wipe(slot: number): void {
    const member = this.world.member(slot);
    member.kill("process");
    member.loseDisk();
    member.start();
  }

  promote(slot: number): void {
    const { process } = this.world.member(slot);
    if (process !== undefined) {
      this.#operators.promote(process);
    }
  }

  changeQuorum(slot: number, writeQuorum: number): void {
    const { process } = this.world.member(slot);
    if (process !== undefined) {
      this.#operators.askForQuorum(process, writeQuorum);
    }
  }

  /** Asks the leader in `slot` to add the spare machine `added` as a voter. */
  addMember(slot: number, added: number): void {
    this.#changeMembers(slot, `add node${added}`, (members) =>
      members.add(addressOf(added), { readOnly: false }),
    );
  }

  /** For a group with an explicit quorum, which the removal does not change. */
  removeMember(slot: number, removed: number): void {
    this.world.votersMin -= 1;
    this.#changeMembers(slot, `remove node${removed}`, (members) =>
      members.remove(addressOf(removed)),
    );
  }

  /** The members according to this node, or undefined if they have never changed. */
  membershipAt(slot: number): Membership | undefined {
    return this.world.member(slot).process?.node.group.roster.recorded;
  }

  #changeMembers(slot: number, what: string, act: (members: MemberService) => Promise<unknown>) {
    const { process } = this.world.member(slot);
    if (process !== undefined) {
      this.#operators.request(process, what, () => act(process.service.members));
    }
  }

  /** Sets the simulated delay of this leader's next writes. */
  delayWrites(slot: number, minDelayMs: number, maxDelayMs = minDelayMs): void {
    const lab = this.world.member(slot).process?.node.lab ?? {};
    Object.assign(lab, { minDelayMs, maxDelayMs });
  }

  /** Makes the node's disk refuse writes until the schedule ends. */
  fillDisk(slot: number): void {
    const { disk } = this.world.member(slot);
    if (disk !== undefined) {
      disk.conditions.full = true;
      this.heals.push(() => {
        disk.conditions.full = false;
      });
    }
  }

  slowDisk(slot: number, syncMs: number): Heal {
    return this.slowDown(`node${slot}`, this.world.member(slot).disk, syncMs);
  }

  leads(slot: number): boolean {
    return this.world.member(slot).process?.service.status().role === "leader";
  }

  /** The node's current epoch, or 0 if it is not running. */
  epochOf(slot: number): number {
    return this.world.member(slot).process?.service.status().epoch ?? 0;
  }

  /** Whether these followers are connected to this leader and synced. */
  isFollowed(leader: number, followers: readonly number[]): boolean {
    const status = this.world.member(leader).process?.service.status();
    return followers.every((slot) =>
      status?.followers.some(({ node, connected, synced }) => {
        return node === `node${slot}` && connected && synced;
      }),
    );
  }

  /** Sends a client request. The returned function reports whether it has succeeded. */
  ask(slot: number, kind: LoggedOperation["kind"], key: string): () => boolean {
    const client = this.world.parameters.clients.count;
    const operation = this.#clients.ask({ client, slot, kind, key });
    this.world.trace.log(
      `client request to node${slot}: ${kind} ${key} ${nameOf(operation.value)}`,
    );
    return () => operation.outcome === "ok";
  }

  /** Like `ask`, but for a transaction. */
  transact(slot: number, spec: RequestSpec): () => boolean {
    return this.#transactions.ask(slot, spec);
  }

  /** Like `ask`, but for a command on a collection. It reaches the node at once. */
  command(slot: number, operation: Operation): () => boolean {
    const { process } = this.world.member(slot);
    const site = process && this.world.siteOf(process);
    return new CollectionClients(this.world).ask(site, requestOf(operation));
  }

  /** The sequence number of the entry that this node shows for the key, or 0 if there is none. */
  sequenceAt(slot: number, key: string): number {
    return this.world.watch.shownAt(slot, key)?.sequence ?? 0;
  }
}
