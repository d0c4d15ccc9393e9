/** The members and network of the model. The schedule decides what happens next. */
import type { Random } from "../../../src/base/random.ts";
import { QUORUM_KEY, quorumOf } from "../../../src/entries/quorum-entry.ts";
import { Invariants } from "./invariants.ts";
import { Member } from "./member.ts";
import type { Message } from "./messages.ts";
import { type Envelope, Network } from "./network.ts";

export class Group {
  readonly invariants = new Invariants((epoch) => {
    return this.members.some(({ holding }) => holding.record.synced === epoch);
  });
  readonly network: Network;
  readonly members: readonly Member[];
  /** Called for every event. */
  readonly #trace: (line: string) => void;
  /** The newest process that each member has heard from, indexed by `to * size + from`. */
  readonly #newestProcess: number[] = [];

  constructor(options: {
    size: number;
    writeQuorum: number;
    /** Slots that were absent when the group was bootstrapped. */
    absent?: readonly number[];
    trace?: (line: string) => void;
  }) {
    const { size, absent = [] } = options;
    this.#trace = options.trace ?? (() => {});
    this.network = new Network(size);
    this.members = Array.from({ length: size }, (_, slot) => {
      return new Member({
        slot,
        members: size,
        firstQuorum: options.writeQuorum,
        invariants: this.invariants,
        send: (to, message) => this.#post(slot, to, message),
      });
    });
    for (const member of this.members) {
      member.begin(!absent.includes(member.slot));
    }
    const leading = this.members[0]?.leading;
    for (const { slot, holding } of this.members.slice(1)) {
      if (!holding.blank) {
        leading?.admissions.begin(slot, holding.record.incarnation);
        leading?.admissions.synced(slot, holding.record.incarnation);
        leading?.joined(slot);
      }
    }
    // These members are already synced, so the result is not needed.
    leading?.admissions.take(options.writeQuorum);
  }

  get blankCount(): number {
    return this.members.filter(({ holding }) => holding.blank).length;
  }

  /**
   * How many nodes may be without data: the lowest quorum that any member assumes now, or will
   * assume when the messages in flight arrive.
   */
  get tolerableLosses(): number {
    const told = this.members.flatMap(({ holding, leading }) => {
      const leads = leading === undefined ? [] : [leading.quorum.elections];
      return holding.blank ? leads : [...leads, holding.quorum.elections];
    });
    const inFlight = this.network.envelopes.flatMap(({ message }) => {
      const states = message.type === "sync" || message.type === "fetched" ? message.state : null;
      const item = message.type === "append" ? message.item : states?.get(QUORUM_KEY);
      return item?.value === undefined ? [] : [quorumOf({ ...item, value: item.value }, 0)];
    });
    return Math.min(...told, ...inFlight.map(({ elections }) => elections));
  }

  mayLoseData(member: Member): boolean {
    return member.holding.blank || this.blankCount + 1 <= this.tolerableLosses;
  }

  log(line: string): void {
    this.#trace(line);
  }

  /** Delivers a random message. Returns false if that message is blocked by a cut. */
  deliverAny(random: Random): boolean {
    const envelope = this.network.draw(random);
    if (envelope !== undefined) {
      this.deliver(envelope);
    }
    return envelope !== undefined;
  }

  deliver({ from, fromProcess, to, toProcess, message }: Envelope): void {
    const member = this.members[to];
    const pair = to * this.members.length + from;
    const heard = this.#newestProcess[pair] ?? 0;
    // A replaced link is no longer read, so this reply cannot come from an earlier process.
    const replaced = message.type === "incarnationRecorded" && fromProcess < heard;
    if (member === undefined || member.processId !== toProcess || replaced) {
      return;
    }
    this.#newestProcess[pair] = Math.max(heard, fromProcess);
    this.#trace(`${from} → ${to} ${describe(message)}`);
    member.take(from, message);
  }

  #post(from: number, to: number, message: Message): void {
    const [sender, receiver] = [this.members[from], this.members[to]];
    if (sender !== undefined && receiver !== undefined && from !== to) {
      const [fromProcess, toProcess] = [sender.processId, receiver.processId];
      this.network.post({ from, fromProcess, to, toProcess, message });
    }
  }
}

function describe(message: Message): string {
  return JSON.stringify(message, (_, value) => {
    return value instanceof Map ? [...value.values()].map(({ key }) => key).join("") : value;
  });
}
