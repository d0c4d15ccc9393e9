/**
 * A client that reads at random nodes behind a read barrier, as the Redis port does. It reads
 * around the moments at which writes are acknowledged, when a stale read is most likely.
 *
 * A fresh read must see every write that any leader had acknowledged before the read began.
 */

import type { Random } from "#base/random.ts";
import type { Freshness } from "#core/contracts/interfaces/service.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { compareVersions, formatVersion } from "#core/entries/formats/version.ts";
import type { Group } from "#core/replication/group/group.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { between, chance, pick } from "./draw.ts";
import type { AcknowledgedWrite } from "./invariants/acknowledgements.ts";
import type { Member } from "./world/member.ts";
import { callNode } from "./world/node-call.ts";
import { readShown, type World } from "./world/world.ts";

/** The fraction of writes that are accompanied by reads. */
const WRITES_SHARE = 0.5;
/** The same for messages with entries. */
const SENT_SHARE = 0.2;
/** The interval between reads of keys with a TTL. */
const EXPIRING_EVERY_MS = 100;

/** What a fresh read returned, and the epoch of the leader that vouched for it. */
interface FreshRead {
  readonly name: string;
  readonly epoch: number;
  readonly entry: Entry | undefined;
}

export class FreshReads {
  readonly #world: World;
  readonly #random: Random;
  /** For each key, the newest acknowledged write of each epoch. */
  readonly #newest = new Map<string, Map<number, AcknowledgedWrite>>();
  /** The node that was last sent a barrier. A read there now must not share that barrier. */
  #lastAnswered = 0;
  #working = false;

  constructor(world: World) {
    this.#world = world;
    this.#random = createStream(world.parameters.seed, "fresh reader");
  }

  start(): void {
    const { acknowledgements, listeners, parameters } = this.#world;
    this.#working = parameters.freshReads;
    if (!this.#working) {
      return;
    }
    acknowledgements.listeners.push((write) => this.#acknowledged(write));
    listeners.push((message, _from, to) => {
      if (message.type === "barrier") {
        this.#lastAnswered = to;
      } else if (message.type === "entries") {
        this.#sent(message.entries[0]);
      } else if (message.type === "preVote" && this.#working) {
        // These reads renew the leases of the leaders that may soon be replaced.
        for (const slot of this.#slotsBefore(Infinity)) this.#read(slot, "", () => {});
      }
    });
    if (parameters.transactions.clients > 0) {
      this.#readExpiring();
    }
  }

  stop(): void {
    this.#working = false;
  }

  /** A read at the leader sees a write before it is acknowledged, so a fresh read must too. */
  #sent(entry: Entry | undefined): void {
    const isOfClient = entry !== undefined && this.#world.clientKeys.includes(entry.key);
    if (this.#working && isOfClient && chance(this.#random, SENT_SHARE)) {
      this.#read(this.#anySlot(), entry.key, (read) => {
        this.#checkSees(read, read.epoch === entry.epoch ? [{ entry, invokedAtMs: 0 }] : []);
      });
    }
  }

  #acknowledged(write: AcknowledgedWrite): void {
    const { key, epoch } = write.entry;
    const byEpoch = this.#newest.get(key) ?? new Map<number, AcknowledgedWrite>();
    const known = byEpoch.get(epoch);
    if (known === undefined || compareVersions(known.entry, write.entry) < 0) {
      this.#newest.set(key, byEpoch.set(epoch, write));
    }
    const writes = [...byEpoch.values()];
    for (const slot of this.#working ? this.#slotsToRead(write.entry) : []) {
      this.#read(slot, key, (read) => this.#checkSees(read, writes));
    }
  }

  /** The nodes that still lead an earlier epoch than this one, or follow such a leader. */
  #slotsBefore(epoch: number): number[] {
    const isBefore = ({ node }: SimulatedProcess) => (epochOf(node.group) ?? epoch) < epoch;
    return this.#world.processes.filter(isBefore).map(({ slot }) => slot);
  }

  /** A write that is acknowledged above the commit watermark is rare, so it is read everywhere. */
  #slotsToRead({ epoch, sequence }: Entry): readonly number[] {
    const { processes } = this.#world;
    const hasOvertaken = processes.some(({ node }) => {
      const { leader } = node.group;
      return leader?.epoch === epoch && leader.commitWatermark < sequence;
    });
    if (hasOvertaken) {
      return processes.map(({ slot }) => slot);
    }
    const some = chance(this.#random, WRITES_SHARE) ? [this.#lastAnswered, this.#anySlot()] : [];
    return [...this.#slotsBefore(epoch), ...some];
  }

  #checkSees({ name, entry }: FreshRead, writes: readonly AcknowledgedWrite[]): void {
    for (const write of writes) {
      const isSeen = entry ? compareVersions(entry, write.entry) >= 0 : this.#mayBeDeleted(write);
      if (!isSeen) {
        const found = entry ? formatVersion(entry) : "nothing";
        const missed = formatVersion(write.entry);
        const message = `a fresh read at ${name} found ${found} instead of ${missed} or newer`;
        this.#world.broken("fresh", message, write.entry.key);
      }
    }
  }

  /** Whether this write is a delete, or may be followed by one. Its tombstone may be purged. */
  #mayBeDeleted({ entry, invokedAtMs }: AcknowledgedWrite): boolean {
    return this.#world.log.operations.some(({ kind, key, outcome, returnedAtMs = Infinity }) => {
      const isEarlier = outcome === "ok" && returnedAtMs < invokedAtMs;
      return kind === "delete" && key === entry.key && outcome !== "refused" && !isEarlier;
    });
  }

  /** Reads a key that ExpiringKeys wrote. It is written once, so it can only expire. */
  #readExpiring(): void {
    const { clock, processes } = this.#world;
    if (!this.#working) {
      return;
    }
    clock.after(EXPIRING_EVERY_MS, () => this.#readExpiring());
    const leader = processes.findLast(({ node }) => node.group.leader !== undefined);
    const group = leader?.node.group;
    const stored = [...(group?.replica.walk({ prefix: "life", after: null }) ?? [])];
    if (leader === undefined || group === undefined || stored.length === 0) {
      return;
    }
    const { key } = pick(this.#random, stored);
    const epoch = group.leader?.epoch;
    // Undefined while the leader cannot tell, after an outage.
    const lives = () => {
      const entry = readShown(leader.service, key);
      return entry === "refused" ? undefined : entry?.value !== undefined;
    };
    const livedBefore = lives();
    this.#read(this.#anySlot(), key, (read) => {
      const isFound = read.entry?.value !== undefined;
      const stillLeads = leader.gate.alive && group.leader?.epoch === epoch;
      const isWrong = isFound ? livedBefore === false : stillLeads && lives() === true;
      if (read.epoch === epoch && isWrong) {
        const what = isFound ? "found a key that has" : "missed a key that has not";
        this.#world.broken("fresh", `a fresh read at ${read.name} ${what} expired`, key);
      }
    });
  }

  /** Calls `check` if the node serves the read as fresh. */
  #read(slot: number, key: string, check: (read: FreshRead) => void): void {
    callNode<FreshRead | undefined, Member>(this.#world, {
      slot,
      latency: this.#random.next() ** 4,
      perform: (process) => readFresh(process, key),
      ended: (end) => {
        if (typeof end === "object" && "answer" in end && end.answer !== undefined) {
          check(end.answer);
        }
      },
    });
  }

  #anySlot(): number {
    return between(this.#random, 0, this.#world.machines.length - 1);
  }
}

function epochOf({ leader, follower }: Group): number | undefined {
  return leader?.epoch ?? follower.leadership?.epoch;
}

/** Resolves to undefined if the node would not serve the read from its replica. */
export function readFresh({ node, service, name }: SimulatedProcess, key: string) {
  const { group } = node;
  return new Promise<FreshRead | undefined>((resolve) => {
    const reader = (freshness: Freshness) => {
      const entry = freshness === "fresh" ? readShown(service, key) : "refused";
      const epoch = epochOf(group) ?? 0;
      resolve(entry === "refused" ? undefined : { name, epoch, entry });
    };
    const known = group.barriers.request(reader);
    if (known !== undefined) {
      reader(known);
    }
  });
}
