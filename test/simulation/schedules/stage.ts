/**
 * The operations of a scripted schedule on a group. The group has already formed, and its only
 * faults are those that the schedule injects. See play-stage.ts for steps that time out.
 */

import type { MemberService } from "#core/contracts/api/members.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Membership } from "#core/entries/group/membership.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { Clients } from "../clients.ts";
import { CollectionClients } from "../collections/clients.ts";
import { requestOf } from "../collections/workload.ts";
import type { Caches } from "../connected/caches.ts";
import type { CarefulClient } from "../connected/careful-client.ts";
import type { ConnectedClients } from "../connected/clients.ts";
import { GroupVictims } from "../faults/group-victims.ts";
import { Operators } from "../faults/operators.ts";
import { readFresh } from "../fresh-reads.ts";
import { groupStageOf } from "../losses/group-stage.ts";
import { Loss } from "../losses/loss.ts";
import type { TransactionClients } from "../transactions/clients.ts";
import type { RequestSpec } from "../transactions/workload.ts";
import { addressOf, type Member } from "../world/member.ts";
import { callNode } from "../world/node-call.ts";
import type { World } from "../world/world.ts";
import { type Heal, PlayStage } from "./play-stage.ts";

/** Longer than a candidate waits for unresponsive members, but shorter than it waits for votes. */
const STEP_MS_MAX = 2_500;

interface StageClients {
  readonly clients: Clients;
  readonly transactions: TransactionClients;
  readonly connected: ConnectedClients<Member>;
}

export class Stage extends PlayStage<World, number> {
  readonly #transactions: TransactionClients;
  readonly #connected: ConnectedClients<Member>;
  readonly #operators: Operators;
  readonly #cues: ((message: PeerMessage, from: number, to: number) => void)[] = [];

  constructor(world: World, { clients, transactions, connected }: StageClients) {
    super(world, clients, STEP_MS_MAX);
    this.#transactions = transactions;
    this.#connected = connected;
    const random = createStream(world.parameters.seed, "schedule");
    this.#operators = new Operators(world, random, new GroupVictims(world, random));
    world.listeners.push((message, from, to) => {
      for (const cue of this.over ? [] : this.#cues) {
        cue(message, from, to);
      }
    });
  }

  at(slot: number): Member {
    return this.world.machine(slot);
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

  /** Crashes the node during its next commit, so that the transaction is lost. */
  dieAtNextCommit(slot: number): void {
    const { disk } = this.at(slot);
    if (disk !== undefined) {
      disk.conditions.crash = "before";
    }
  }

  isRunning(slot: number): boolean {
    return this.at(slot).process !== undefined;
  }

  promote(slot: number): void {
    const { process } = this.at(slot);
    if (process !== undefined) {
      this.#operators.promote(process);
    }
  }

  changeQuorum(slot: number, writeQuorum: number): void {
    const { process } = this.at(slot);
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
    return this.at(slot).process?.node.group.roster.recorded;
  }

  #changeMembers(slot: number, what: string, act: (members: MemberService) => Promise<unknown>) {
    const { process } = this.at(slot);
    if (process !== undefined) {
      this.#operators.request(process, what, () => act(process.service.members));
    }
  }

  /** Sets the simulated delay of this leader's next writes. */
  delayWrites(slot: number, minDelayMs: number, maxDelayMs = minDelayMs): void {
    const lab = this.at(slot).process?.node.lab ?? {};
    Object.assign(lab, { minDelayMs, maxDelayMs });
  }

  /** Makes the node's disk refuse writes until the schedule ends. */
  fillDisk(slot: number): void {
    const { disk } = this.at(slot);
    if (disk !== undefined) {
      disk.conditions.full = true;
      this.heals.push(() => {
        disk.conditions.full = false;
      });
    }
  }

  leads(slot: number): boolean {
    return this.at(slot).process?.service.status().role === "leader";
  }

  /** The node's current epoch, or 0 if it is not running. */
  epochOf(slot: number): number {
    return this.at(slot).process?.service.status().epoch ?? 0;
  }

  /** Whether these followers are connected to this leader and synced. */
  isFollowed(leader: number, followers: readonly number[]): boolean {
    const status = this.at(leader).process?.service.status();
    return followers.every((slot) =>
      status?.followers.some(({ node, connected, synced }) => {
        return node === `node${slot}` && connected && synced;
      }),
    );
  }

  /** Like `ask`, but for a transaction. */
  transact(slot: number, spec: RequestSpec): () => boolean {
    return this.#transactions.ask(slot, spec);
  }

  /** Like `ask`, but for a command on a collection. It reaches the node at once. */
  command(slot: number, operation: Operation): () => boolean {
    const { process } = this.at(slot);
    const site = process && this.world.siteOf(process);
    return new CollectionClients(this.world).ask(site, requestOf(operation));
  }

  /** Like `ask`, but for a default read. It must find this value, if the node serves it at all. */
  readFresh(slot: number, key: string, value: string | undefined): () => boolean {
    let hasEnded = false;
    callNode(this.world, {
      slot,
      latency: 0,
      perform: (process) => readFresh(process, key),
      ended: (end) => {
        hasEnded = true;
        const read = typeof end === "object" && "answer" in end ? end.answer : undefined;
        if (read !== undefined && read.entry?.value !== value) {
          this.world.broken("fresh", `a fresh read at ${read.name} missed the last write`, key);
        }
      },
    });
    return () => hasEnded;
  }

  /** The value that this node has for the key. */
  valueAt(slot: number, key: string): string | undefined {
    return this.at(slot).process?.node.group.replica.get(key)?.value;
  }

  /** For clients with CLIENT TRACKING. Their connections end with the schedule. */
  openCaches(): Caches {
    const caches = this.#connected.openCaches();
    this.heals.push(() => caches.closeAll());
    return caches;
  }

  /** Connects the client that checks WAIT and Unix times, until the end of the schedule. */
  connectCareful(slot: number): CarefulClient {
    const client = this.#connected.openCareful();
    client.connect(this.at(slot));
    this.heals.push(() => client.close());
    return client;
  }

  /** Returns the steps of a loss beyond the guarantees. The schedule must play them to the end. */
  beginLoss(): Loss {
    return new Loss(groupStageOf(this.world, this.clients));
  }

  /** The sequence number of the entry that this node shows for the key, or 0 if there is none. */
  sequenceAt(slot: number, key: string): number {
    return this.world.watch.shownAt(slot, key)?.sequence ?? 0;
  }
}
