/**
 * A leader whose write quorum changes. After every step of a random schedule, each set of nodes
 * that could win an election must have every committed write.
 */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { Entry } from "#core/entries/formats/entry.ts";
import {
  QUORUM_KEY,
  type QuorumState,
  quorumOf,
  stableQuorum,
} from "#core/entries/group/quorum-entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { Leader } from "#core/replication/leader/leader.ts";
import { runProperty } from "../../../../support/runner/for-all.ts";

/** A leader and what each follower holds. */
class Changing {
  readonly leader: Leader<string>;
  readonly #firstQuorum: number;
  /** The sequence numbers that each follower holds. */
  readonly held: Set<number>[];
  readonly #replica = new Replica();
  readonly #entries: Entry[] = [];
  readonly #committed = new Set<number>();

  constructor(followers: number, writeQuorum: number, inherited?: QuorumState) {
    this.#firstQuorum = writeQuorum;
    this.held = Array.from({ length: followers }, () => new Set<number>());
    this.leader = new Leader({
      epoch: 1,
      replica: this.#replica,
      sequence: 0,
      inherited: 0,
      followerCount: followers,
      quorum: inherited ?? stableQuorum(writeQuorum),
      pageBudget: 1_000,
    });
    this.held.forEach((_, follower) => {
      this.leader.joined(follower, { usable: true, synced: true, watermark: 0, pagedTo: 0 });
    });
  }

  get quorum(): [number, number, number] {
    const { writes, elections, target } = this.leader.quorum;
    return [writes, elections, target];
  }

  write(): void {
    this.#accepted(this.leader.accept([{ key: "key", value: "1" }], 0, "client")[0] as Entry);
  }

  change(target: number, force = false): void {
    this.#accepted(this.leader.changeQuorum({ target, force, nowMs: 0 }));
  }

  /** The follower stores and acknowledges this sequence number. */
  hold(follower: number, sequence: number): void {
    const held = this.held[follower] as Set<number>;
    if (sequence > this.leader.sequence) {
      return;
    }
    held.add(sequence);
    let watermark = 0;
    while (held.has(watermark + 1)) {
      watermark += 1;
    }
    const above = [...held].filter((each) => each > watermark);
    const ack = { synced: true, watermark, pagedTo: 0, above, round: 0 };
    this.#settled(this.leader.acknowledged(follower, ack));
  }

  /** Brings these followers fully up to date. */
  level(...followers: number[]): void {
    for (const follower of followers) {
      for (let sequence = 1; sequence <= this.leader.sequence; sequence++) {
        this.hold(follower, sequence);
      }
    }
  }

  /**
   * Describes a committed write that is missing from some set of nodes that could win an election.
   */
  lost(): string | undefined {
    const nodes = this.held.length + 1;
    for (let set = 1; set < 1 << nodes; set++) {
      const members = Array.from({ length: nodes }, (_, at) => at).filter((at) => (set >> at) % 2);
      const elections = Math.min(...members.map((node) => this.#quorumAt(node).elections));
      const missed = [...this.#committed].find((sequence) =>
        members.every((node) => !this.#holds(node, sequence)),
      );
      if (members.length >= nodes - elections && missed !== undefined) {
        return `${members} can win an election but lack ${missed}`;
      }
    }
    return undefined;
  }

  /** Node 0 is the leader. */
  #holds(node: number, sequence: number): boolean {
    return node === 0 || (this.held[node - 1] as Set<number>).has(sequence);
  }

  #quorumAt(node: number): QuorumState {
    const known = this.#entries.findLast(
      ({ key, sequence }) => key === QUORUM_KEY && this.#holds(node, sequence),
    );
    return quorumOf(known, this.#firstQuorum);
  }

  #accepted(entry: Entry): void {
    this.#entries.push(entry);
    this.#settled(this.leader.persisted(entry.sequence));
  }

  #settled(writes: readonly { readonly sequence: number }[]): void {
    for (const { sequence } of writes) {
      this.#committed.add(sequence);
    }
    const entry = this.leader.completeQuorumChange(0);
    if (entry !== undefined) {
      this.#accepted(entry);
    }
  }
}

describe("a quorum change", () => {
  test("that raises it applies to writes at once and to elections later (N=5, W=1)", () => {
    const group = new Changing(4, 1);
    group.write();
    group.change(3);
    expect(group.quorum).toEqual([3, 1, 3]);
    group.level(0, 1);
    expect(group.quorum).toEqual([3, 1, 3]);
    group.level(2);
    expect(group.quorum).toEqual([3, 3, 3]);
  });

  test("that raises it waits until earlier writes have enough replicas (N=5, W=1)", () => {
    const group = new Changing(4, 1);
    group.write();
    group.level(0);
    group.change(3);
    for (const follower of [0, 1, 2]) {
      group.hold(follower, 2);
    }
    // Three followers hold the change itself, and one holds the write before it.
    expect(group.leader.commitWatermark).toBe(2);
    expect(group.quorum).toEqual([3, 1, 3]);
    group.hold(1, 1);
    group.hold(2, 1);
    expect(group.quorum).toEqual([3, 3, 3]);
  });

  test("that lowers it keeps the old quorum for writes until it is committed (N=5, W=3)", () => {
    const group = new Changing(4, 3);
    group.change(1);
    expect(group.quorum).toEqual([3, 1, 1]);
    group.level(0, 1);
    expect(group.quorum).toEqual([3, 1, 1]);
    group.level(2);
    expect(group.quorum).toEqual([1, 1, 1]);
  });

  test("that raises it with too few followers can be reverted (N=5, W=1)", () => {
    const group = new Changing(4, 1);
    group.change(4);
    group.level(0, 1);
    expect(group.quorum).toEqual([4, 1, 4]);
    group.change(1);
    expect(group.quorum).toEqual([1, 1, 1]);
    group.write();
    group.level(0);
    expect(group.leader.commitWatermark).toBe(3);
  });

  test("that lowers it can be partly reverted before it is committed (N=6, W=4)", () => {
    const group = new Changing(5, 4);
    group.change(2);
    group.change(3);
    // A node that has seen neither change assumes that four followers hold everything.
    expect(group.quorum).toEqual([4, 2, 3]);
    group.level(0, 1, 2);
    expect(group.quorum).toEqual([4, 2, 3]);
    group.level(3);
    expect(group.quorum).toEqual([3, 3, 3]);
  });

  test("that raises it can be reverted by the next leader (N=5, W=1)", () => {
    const group = new Changing(4, 1, { writes: 3, elections: 1, target: 3 });
    group.change(1);
    // The old leader may have completed the change, so an election may already assume three
    // followers.
    expect(group.quorum).toEqual([3, 1, 1]);
    group.level(0, 1, 2);
    expect(group.quorum).toEqual([1, 1, 1]);
  });

  test("that is forced down applies at once, and further changes can follow (N=5, W=4)", () => {
    const group = new Changing(4, 4);
    group.change(1, true);
    expect(group.quorum).toEqual([1, 1, 1]);
    group.level(0);
    expect(group.leader.commitWatermark).toBe(1);
    group.change(2);
    expect(group.quorum).toEqual([2, 1, 2]);
    group.level(0, 1);
    expect(group.quorum).toEqual([2, 2, 2]);
  });

  test("is not completed by a follower that is not synced (N=2, W=1)", () => {
    const group = new Changing(1, 1);
    group.leader.left(0);
    group.leader.joined(0, { usable: false, synced: false, watermark: 0, pagedTo: 0 });
    group.change(0);
    const ack = { synced: false, watermark: 1, pagedTo: 1, above: [], round: 0 };
    group.leader.acknowledged(0, ack);
    expect(group.leader.completeQuorumChange(0)).toBeUndefined();
  });
});

const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("write") }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("change"), target: fc.nat(4) }) },
  {
    weight: 10,
    arbitrary: fc.record({
      kind: fc.constant("hold"),
      follower: fc.nat(3),
      sequence: fc.integer({ min: 1, max: 15 }),
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("level"), follower: fc.nat(3) }) },
);

describe("quorum changes", () => {
  const neverLoses = (force: boolean) => {
    const schedule = fc.record({
      followers: fc.integer({ min: 1, max: 4 }),
      writeQuorum: fc.nat(4),
      steps: fc.array(step, { maxLength: 60, size: "max" }),
    });
    return fc.property(schedule, ({ followers, writeQuorum, steps }) => {
      const group = new Changing(followers, Math.min(writeQuorum, followers));
      for (const each of steps) {
        if (each.kind === "write") {
          group.write();
        } else if (each.kind === "change") {
          group.change(Math.min(each.target, followers), force);
        } else if (each.kind === "hold") {
          group.hold(each.follower % followers, each.sequence);
        } else {
          group.level(each.follower % followers);
        }
        const lost = group.lost();
        if (lost !== undefined) {
          throw new Error(lost);
        }
      }
      group.level(...group.held.keys());
      const { writes, elections, target } = group.leader.quorum;
      expect([writes, elections]).toEqual([target, target]);
    });
  };
  const parameters = { numRuns: 1_000, endOnFailure: true };

  test("never let a set of nodes win an election without every committed write", async () => {
    await fc.assert(neverLoses(false), parameters);
  });

  test("lose writes when each of them is forced", async () => {
    const { errorInstance } = await runProperty(neverLoses(true), parameters);
    expect(String(errorInstance)).toMatch(/can win an election/);
  });
});
