/** The state transitions of a follower, as tracked by its leader. */
import { describe, expect, test } from "bun:test";
import { NOTHING, Progress } from "#core/replication/leader/progress.ts";

const SYNCED = { usable: true, synced: true, watermark: 5, pagedTo: 5 };

function ackOf(pagedTo: number) {
  return { synced: true, watermark: pagedTo, pagedTo, above: [], round: 0 };
}

/** The names of the properties that are true. */
function traits(progress: Progress): string[] {
  const names = ["connected", "synced", "streaming", "behind", "removed"] as const;
  return names.filter((name) => progress[name]);
}

describe("a follower's progress", () => {
  test("goes from disconnected through catching up to streaming", () => {
    const progress = new Progress({ learner: false });
    expect(traits(progress)).toEqual([]);
    progress.join(NOTHING, 9);
    expect(traits(progress)).toEqual(["connected"]);
    expect(progress.nextRange(9)).toEqual({ from: 0, until: 9, reset: true });
    progress.pageSent(4);
    expect(progress.nextRange(9)).toBeUndefined();
    progress.acknowledge({ ...ackOf(4), synced: false });
    expect(progress.nextRange(9)).toEqual({ from: 4, until: 9, reset: false });
    progress.pageSent(9);
    progress.acknowledge(ackOf(9));
    expect(traits(progress)).toEqual(["connected", "synced", "streaming"]);
    expect(progress.nextRange(12)).toBeUndefined();
  });

  test("has two pages in flight to a voter that is not synced, if its link has room", () => {
    const progress = new Progress({ learner: false });
    progress.join({ ...SYNCED, synced: false }, 9);
    progress.pageSent(6);
    expect(progress.nextRange(9, "full")).toBeUndefined();
    expect(progress.nextRange(9, "free")?.from).toBe(6);
    progress.pageSent(7);
    expect(progress.nextRange(9, "free")).toBeUndefined();
    progress.acknowledge({ ...ackOf(7), synced: false });
    expect(progress.nextRange(9, "free")?.from).toBe(7);
    progress.pageSent(9);
    expect(progress.nextRange(9, "free")).toBeUndefined();
    progress.acknowledge(ackOf(9));
    expect(progress.streaming).toBe(true);
  });

  test("gets no pages while its queue is full, and then the entries that it lacks", () => {
    const progress = new Progress({ learner: false });
    progress.join(SYNCED, 7);
    progress.fallBehind();
    expect(traits(progress)).toEqual(["connected", "synced", "behind"]);
    expect(progress.nextRange(9)).toBeUndefined();
    progress.catchUp(9);
    expect(traits(progress)).toEqual(["connected", "synced"]);
    expect(progress.nextRange(9)).toEqual({ from: 5, until: 9, reset: false });
  });

  test("keeps what was acknowledged across a disconnect, but not what was only sent", () => {
    const progress = new Progress({ learner: false });
    progress.join(SYNCED, 7);
    progress.fallBehind();
    progress.leave();
    expect(traits(progress)).toEqual(["synced"]);
    expect(progress.watermark).toBe(5);
  });

  test("determines where acknowledgments start to count, and never counts a learner's", () => {
    const member = new Progress({ learner: false });
    const learner = new Progress({ learner: true });
    for (const progress of [member, learner]) {
      progress.join(SYNCED, 9);
    }
    expect([member.acknowledge(ackOf(6)), member.acknowledge(ackOf(8))]).toEqual([0, 6]);
    expect(member.acknowledge({ ...ackOf(9), synced: false })).toBeUndefined();
    expect(learner.acknowledge(ackOf(6))).toBeUndefined();
    learner.remove();
    expect(traits(learner)).toEqual(["synced", "removed"]);
  });
});
