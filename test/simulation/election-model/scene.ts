/** Helpers for scripted schedules. Only named messages arrive; all others stay in flight. */
import { Group } from "./group.ts";
import type { Member } from "./member.ts";
import type { Message } from "./messages.ts";

export class Scene {
  readonly group: Group;

  constructor(options: { size: number; writeQuorum: number; trace?: (line: string) => void }) {
    this.group = new Group(options);
  }

  member(slot: number): Member {
    const member = this.group.members[slot];
    if (member === undefined) {
      throw new Error(`no member ${slot}`);
    }
    return member;
  }

  /** Delivers the newest message of this type on this route. Returns false if there is none. */
  deliver(from: number, to: number, type: Message["type"]): boolean {
    const envelope = this.group.network.takeLast((one) => {
      const alive = one.toProcess === this.member(to).processId;
      return alive && one.from === from && one.to === to && one.message.type === type;
    });
    if (envelope !== undefined) {
      this.group.deliver(envelope);
    }
    return envelope !== undefined;
  }

  /** These voters respond to the candidate, which then fetches the entries that it needs. */
  answer(candidate: number, voters: readonly number[]): void {
    for (const voter of voters) {
      this.#ask(candidate, voter);
    }
    for (const { slot: source } of this.group.members) {
      if (this.deliver(candidate, source, "fetch")) {
        this.deliver(source, candidate, "fetched");
      }
    }
  }

  /** Elects this candidate with the votes of these members. */
  elect(candidate: number, epoch: number, voters: readonly number[]): void {
    this.member(candidate).campaign(epoch);
    this.answer(candidate, voters);
    if (this.member(candidate).leading?.epoch !== epoch) {
      throw new Error(`${candidate} did not become leader of epoch ${epoch}`);
    }
  }

  /** Syncs a follower. If it is empty, `recorders` first store its incarnation record. */
  follow(leader: number, follower: number, recorders: readonly number[] = []): void {
    this.member(leader).reach(follower);
    this.deliver(leader, follower, "hello");
    this.deliver(follower, leader, "here");
    for (const recorder of recorders) {
      this.deliver(leader, recorder, "recordIncarnation");
      this.deliver(recorder, leader, "incarnationRecorded");
    }
    this.deliver(leader, follower, "sync");
    this.deliver(follower, leader, "synced");
  }

  /** The leader writes a key, and these followers acknowledge it. */
  write(leader: number, key: string, followers: readonly number[]): void {
    const { invariants } = this.group;
    const before = invariants.acknowledged;
    this.member(leader).write(key);
    for (const follower of followers) {
      this.deliver(leader, follower, "append");
      this.deliver(follower, leader, "ack");
    }
    if (invariants.acknowledged === before) {
      throw new Error(`the write at ${leader} was not acknowledged`);
    }
  }

  #ask(candidate: number, voter: number): void {
    if (!this.deliver(candidate, voter, "requestVote")) {
      throw new Error(`${candidate} did not request a vote from ${voter}`);
    }
    this.deliver(voter, candidate, "vote");
  }
}
