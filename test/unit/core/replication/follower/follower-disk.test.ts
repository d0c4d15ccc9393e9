/**
 * After every turn, a follower's disk holds exactly what its in-memory replica holds. This is
 * checked for any messages in any order, including ones that no correct leader would send.
 */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { Entry } from "#core/entries/formats/entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { Follower } from "#core/replication/follower/follower.ts";
import { cases } from "../../../../support/runner/tier.ts";
import { DiskModel } from "../disk-model.ts";

const SEQUENCES = 12;
const epoch = fc.integer({ min: 1, max: 3 });
const sequence = fc.integer({ min: 0, max: SEQUENCES });
const key = fc.constantFrom("a", "b", "c", "");
const entry: fc.Arbitrary<Entry> = fc
  .record({ key, value: fc.option(fc.constantFrom("1", "2"), { nil: undefined }), epoch })
  .chain((rest) => sequence.map((at) => ({ ...rest, sequence: at + 1 })));
const entries = fc.array(entry, { maxLength: 4 });

type Step = (follower: Follower) => void;

/** A step that passes an arbitrary input to the follower, with its relative frequency. */
function step<T>(weight: number, input: fc.Arbitrary<T>, take: (to: Follower, input: T) => void) {
  return {
    weight,
    arbitrary: input.map(
      (each): Step =>
        (follower) =>
          take(follower, each),
    ),
  };
}

const page = fc.record({
  epoch,
  entries,
  from: fc.oneof({ weight: 3, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: sequence }),
  upTo: sequence,
  needs: fc.oneof(fc.constant(0), sequence),
  reset: fc.boolean(),
  last: fc.boolean(),
});
const heartbeat = fc.record({
  epoch,
  sequence,
  commitWatermark: sequence,
  stableWatermark: sequence,
});

function answerComparison(follower: Follower, [of, known]: [number, Entry[]]): void {
  const asked = follower.takeComparison();
  if (asked === undefined) return;
  const found = known.filter((each) => asked.keys.includes(each.key));
  const absent = asked.keys.filter((each) => !found.some((one) => one.key === each));
  const range = { from: asked.from, upTo: asked.from + asked.keys.length };
  follower.takeCompared(follower.building?.epoch ?? of, { ...range, entries: found, absent });
}

const steps: fc.Arbitrary<Step> = fc.oneof(
  step(6, page, (follower, { epoch: of, ...rest }) => follower.takePage(of, rest)),
  step(6, fc.tuple(epoch, entries), (follower, [of, taken]) => follower.takeEntries(of, taken)),
  step(3, heartbeat, (follower, each) => follower.takeHeartbeat({ ...each, round: 0 })),
  step(3, fc.constant(false), (follower, over) => follower.dropTombstones({ over })),
  step(2, epoch, (follower, of) => follower.ledBy(of)),
  step(3, fc.tuple(epoch, entries), answerComparison),
  step(1, entry, (follower, each) =>
    follower.putManually({ ...each, key: `${each.key}!`, epoch: 0 }),
  ),
  step(1, entry, (follower, each) => follower.putManually({ ...each, epoch: 0 })),
);

describe("a follower's disk", () => {
  const turns = fc.array(fc.array(steps, { maxLength: 5 }), { maxLength: 40, size: "max" });

  test("matches the in-memory replica after every turn, whatever was received", async () => {
    let switches = 0;
    const property = fc.property(turns, (taken) => {
      const disk = new DiskModel();
      const follower = new Follower(() => new Replica());
      for (const turn of taken) {
        const before = follower.contents.epoch;
        for (const each of turn) {
          each(follower);
        }
        switches += follower.contents.epoch === before ? 0 : 1;
        const change = follower.takeChange();
        disk.commit(change === undefined ? [] : [{ group: 0, ...change }]);
        expect(disk.differenceFrom(follower.replica)).toBeUndefined();
        expect(follower.takeChange()).toBeUndefined();
      }
    });
    await fc.assert(property, { numRuns: cases(500) });
    expect(switches).toBeGreaterThan(cases(300));
  });

  test("is not written in a turn that changed nothing", () => {
    const follower = new Follower(() => new Replica());
    follower.ledBy(1);
    follower.takeHeartbeat({
      epoch: 1,
      sequence: 1,
      commitWatermark: 1,
      stableWatermark: 1,
      round: 1,
    });
    follower.dropTombstones({ over: false });
    expect(follower.takeChange()).toBeUndefined();
  });
});
