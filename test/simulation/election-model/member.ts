/** One member of the model: its actions and its message handlers. */

import { INJECTED_BUG } from "../../../src/api/injected-bug.ts";
import { grantVote, see, withIncarnationRecords } from "../../../src/replication/votes.ts";
import { Campaign, type Inherited } from "./campaign.ts";
import type { Invariants } from "./invariants.ts";
import { LeaderState } from "./leader-state.ts";
import { MemberState } from "./member-state.ts";
import type {
  AppendMessage,
  FollowerMessage,
  Item,
  LeaderMessage,
  Message,
  Send,
  SyncMessage,
} from "./messages.ts";

export interface MemberOptions {
  readonly slot: number;
  readonly members: number;
  readonly firstQuorum: number;
  readonly send: Send;
  readonly invariants: Invariants;
}

export class Member {
  readonly slot: number;
  /** Increases each time its process ends. Messages to an earlier process are lost. */
  processId = 0;
  holding: MemberState;
  leading: LeaderState | undefined;
  election: Campaign | undefined;
  readonly #options: MemberOptions;
  #incarnations = 0;

  constructor(options: MemberOptions) {
    this.slot = options.slot;
    this.#options = options;
    this.holding = this.#emptyHolding();
  }

  /** Sets up the state of a newly bootstrapped group. */
  begin(hasData: boolean): void {
    const first = { synced: 1, promised: 1, led: this.slot === 0 ? 1 : 0 };
    if (hasData) {
      this.holding.record = { ...this.holding.record, ...first };
    }
    if (this.slot === 0) {
      this.#leadFrom({ epoch: 1, sequence: 0, commitWatermark: 0, bootstrapped: true });
    }
  }

  loseData(): void {
    this.#end();
    this.#incarnations += 1;
    this.holding = this.#emptyHolding();
  }

  /** Restarts with the stored state. An empty node gets a new incarnation. */
  restart(): void {
    if (this.holding.blank) {
      this.loseData();
      return;
    }
    this.#end();
    this.holding.restart();
    if (INJECTED_BUG === "forget-promise") {
      const { record } = this.holding;
      this.holding.record = { ...record, promised: record.synced };
    }
  }

  write(key: string): void {
    this.#spread(this.leading?.accept(key));
  }

  changeQuorum(target: number): void {
    this.#spread(this.leading?.changeQuorum(target));
  }

  campaign(epoch: number): void {
    const promised = grantVote(this.holding.record, { epoch });
    if (promised === undefined) {
      return;
    }
    this.holding.record = promised;
    this.leading = undefined;
    this.election = new Campaign({
      epoch,
      slot: this.slot,
      members: this.#options.members,
      own: this.holding.answer,
      ownState: this.holding.items,
      send: this.#options.send,
    });
    this.#lead(this.election.retry());
  }

  retry(): void {
    this.#lead(this.election?.retry());
  }

  reach(slot: number): void {
    if (this.leading !== undefined) {
      this.#options.send(slot, { type: "hello", epoch: this.leading.epoch });
      this.#requestIncarnationRecords(this.leading, slot);
    }
  }

  take(from: number, message: Message): void {
    switch (message.type) {
      case "fenced":
        this.#see(message.promised);
        break;
      case "vote":
        if (this.election?.epoch === message.epoch) {
          this.#lead(this.election.promised(from, message.number, message.answer));
        }
        break;
      case "fetched":
        if (this.election?.epoch === message.epoch) {
          this.#lead(this.election.fetched(from, message));
        }
        break;
      case "here":
      case "incarnationRecorded":
      case "synced":
      case "ack":
        if (this.leading?.epoch === message.epoch) {
          this.#asLeader(this.leading, from, message);
        }
        break;
      case "hello":
      case "recordIncarnation":
      case "sync":
      case "append":
      case "requestVote":
      case "fetch":
        this.#fromAbove(from, message);
        break;
    }
  }

  #fromAbove(from: number, message: FollowerMessage): void {
    const { promised } = this.holding.record;
    const fence = INJECTED_BUG !== "no-fence" || message.type !== "append";
    if (message.epoch < promised && fence) {
      this.#options.send(from, { type: "fenced", promised });
    } else {
      const answer = this.#asFollower(from, message);
      if (answer !== undefined) {
        this.#options.send(from, answer);
      }
    }
  }

  #asFollower(from: number, message: FollowerMessage): Message | undefined {
    const { epoch } = message;
    const { holding } = this;
    const { blank } = holding;
    const { incarnation } = holding.record;
    switch (message.type) {
      case "requestVote": {
        const subject = message.blank
          ? { slot: from, incarnation: message.incarnation }
          : undefined;
        this.#see(epoch, grantVote(holding.record, { epoch, blank: subject }));
        return { type: "vote", epoch, number: message.number, answer: holding.answer };
      }
      case "fetch":
        return { type: "fetched", epoch, incarnation, state: new Map(holding.items) };
      case "hello":
        if (!blank) {
          this.#see(epoch);
        }
        return { type: "here", epoch, blank, incarnation };
      case "recordIncarnation":
        if (!blank) {
          this.#see(epoch);
          holding.record = withIncarnationRecords(holding.record, [message.incarnationRecord]);
        }
        return {
          type: "incarnationRecorded",
          epoch,
          incarnationRecord: message.incarnationRecord,
          blank,
          byIncarnation: incarnation,
        };
      case "sync":
        return this.#sync(message);
      case "append":
        return this.#append(message);
    }
  }

  #append({ epoch, item, commitWatermark }: AppendMessage): Message | undefined {
    this.#see(epoch);
    const { holding } = this;
    if (holding.record.synced !== epoch && INJECTED_BUG !== "ack-unsynced") {
      return undefined;
    }
    holding.take(item, commitWatermark);
    return { type: "ack", epoch, sequence: item.sequence, watermark: holding.record.watermark };
  }

  #sync(message: SyncMessage): Message | undefined {
    if (this.holding.blank && !message.admitted) {
      return undefined;
    }
    const { epoch, state } = message;
    this.#see(epoch);
    if (this.holding.record.synced !== epoch) {
      this.#options.invariants.holds(epoch, state);
    }
    this.holding.sync(message);
    const { watermark, incarnation } = this.holding.record;
    return { type: "synced", epoch, watermark, incarnation };
  }

  #asLeader(leading: LeaderState, from: number, message: LeaderMessage): void {
    const { admissions } = leading;
    switch (message.type) {
      case "here":
        if (message.blank) {
          this.#admit(leading, from, message.incarnation);
        } else {
          this.#sendSync(leading, from, false);
        }
        break;
      case "incarnationRecorded": {
        const { incarnationRecord, blank } = message;
        admissions.onReply({
          by: from,
          slot: incarnationRecord.slot,
          incarnation: incarnationRecord.incarnation,
          blank,
        });
        break;
      }
      case "synced":
        leading.joined(from);
        admissions.synced(from, message.incarnation);
        leading.held(from, message.watermark, message.watermark);
        for (const item of this.holding.items.values()) {
          if (item.sequence > message.watermark) {
            this.#sendItem(leading, from, item);
          }
        }
        break;
      case "ack":
        leading.held(from, message.sequence, message.watermark);
        break;
    }
    for (const { slot } of admissions.take(leading.quorum.writes)) {
      this.#sendSync(leading, slot, true);
    }
    this.#spread(leading.completeQuorumChange());
  }

  #admit(leading: LeaderState, slot: number, incarnation: string): void {
    const incarnationRecord = leading.admissions.begin(slot, incarnation);
    if (incarnationRecord !== undefined) {
      this.holding.record = withIncarnationRecords(this.holding.record, [incarnationRecord]);
      for (let other = 0; other < this.#options.members; other++) {
        this.#requestIncarnationRecords(leading, other);
      }
    }
  }

  #requestIncarnationRecords(leading: LeaderState, slot: number): void {
    for (const incarnationRecord of slot === this.slot ? [] : leading.admissions.wanted(slot)) {
      this.#options.send(slot, {
        type: "recordIncarnation",
        epoch: leading.epoch,
        incarnationRecord,
      });
    }
  }

  #sendSync(leading: LeaderState, to: number, admitted: boolean): void {
    const { epoch, sequence, commitWatermark } = leading;
    const { incarnationRecords } = this.holding.record;
    const state = new Map(this.holding.items);
    const message = { epoch, state, sequence, commitWatermark, admitted, incarnationRecords };
    this.#options.send(to, { type: "sync", ...message });
  }

  #sendItem(leading: LeaderState, to: number, item: Item): void {
    const { epoch, commitWatermark } = leading;
    this.#options.send(to, { type: "append", epoch, item, commitWatermark });
  }

  /** Applies a leader's new entry and sends it to the followers. */
  #spread(item: Item | undefined): void {
    const { leading } = this;
    if (leading !== undefined && item !== undefined) {
      this.holding.take(item, leading.commitWatermark);
      for (const follower of leading.followers.keys()) {
        this.#sendItem(leading, follower, item);
      }
    }
  }

  /** Becomes leader with the merged state, if the campaign has succeeded. */
  #lead(inherited: Inherited | undefined): void {
    const { election, holding } = this;
    if (inherited === undefined || election === undefined) {
      return;
    }
    const { epoch } = election;
    const { commitWatermark, basedOn } = inherited;
    this.election = undefined;
    const sequence = holding.inherit(epoch, inherited);
    this.#options.invariants.elected(epoch, basedOn, holding.items);
    this.#leadFrom({ epoch, sequence, commitWatermark, bootstrapped: false });
  }

  #leadFrom(from: {
    epoch: number;
    sequence: number;
    commitWatermark: number;
    bootstrapped: boolean;
  }): void {
    const { members, invariants } = this.#options;
    const { epoch } = from;
    const leader = `${this.slot}/${this.processId}`;
    const acknowledged = (key: string, origin: Item["origin"]) => {
      invariants.wrote({ epoch, leader, key, origin });
    };
    const { quorum } = this.holding;
    this.leading = new LeaderState({ ...from, slot: this.slot, members, quorum, acknowledged });
  }

  /** Observes an epoch. A higher one ends this member's leadership or campaign. */
  #see(epoch: number, record = see(this.holding.record, epoch)): void {
    this.holding.record = record;
    if (this.leading !== undefined && this.leading.epoch < epoch && INJECTED_BUG !== "no-fence") {
      this.leading = undefined;
    }
    if (this.election !== undefined && this.election.epoch < epoch) {
      this.election = undefined;
    }
  }

  #end(): void {
    this.processId += 1;
    this.leading = undefined;
    this.election = undefined;
  }

  #emptyHolding(): MemberState {
    return new MemberState(`${this.slot}m${this.#incarnations}`, this.#options.firstQuorum);
  }
}
