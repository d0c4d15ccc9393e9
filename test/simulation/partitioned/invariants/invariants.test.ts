/** Unit tests of the cluster's invariant checkers: what they must report and must allow. */
import { describe, expect, test } from "bun:test";
import type { AssignedReplica, Assignment } from "#core/contracts/protocol/assignment.ts";
import type { HeartbeatAnswer } from "#core/contracts/protocol/heartbeat.ts";
import type { Rule } from "../../invariants/violation.ts";
import { Decisions } from "./decisions.ts";
import { Leaderships } from "./leaderships.ts";

function copyAt(worker: string): AssignedReplica {
  return { worker, address: `http://${worker}`, slot: 0, copy: 1 };
}

function assignment(change: Partial<Assignment> = {}): Assignment {
  return {
    partition: 0,
    generation: 1,
    revision: 1,
    primary: "a",
    members: [copyAt("a"), copyAt("b")],
    earlier: [],
    begun: true,
    learners: [],
    retained: [],
    ...change,
  };
}

function setUp() {
  const broken: Rule[] = [];
  const decisions = new Decisions((rule) => broken.push(rule));
  const store = (stored: Assignment, mapVersion = stored.revision) => {
    decisions.stored([{ kind: "partition", id: "0", value: { assignment: stored, mapVersion } }]);
  };
  const tell = (told: Assignment, mapVersion = told.revision) => {
    decisions.told({ assignments: [told], mapVersion } as unknown as HeartbeatAnswer);
  };
  return { broken, store, tell };
}

describe("the decision checker", () => {
  test("allows increasing revisions and generations, and sending stored decisions", () => {
    const { broken, store, tell } = setUp();
    const decided = [
      assignment(),
      assignment({ revision: 2, learners: [copyAt("c")] }),
      assignment({ revision: 3, generation: 2, primary: "b" }),
    ];
    for (const one of decided) {
      store(one);
      tell(structuredClone(one));
    }
    expect(broken).toEqual([]);
  });

  test("reports a decision that was sent but not stored", () => {
    const { broken, tell } = setUp();
    tell(assignment());
    expect(broken).toContain("generation");
  });

  test("reports two primaries in one generation, and a reused revision", () => {
    const { broken, store } = setUp();
    store(assignment({ revision: 1 }));
    store(assignment({ revision: 2, primary: "b" }));
    expect(broken).toEqual(["generation"]);
    store(assignment({ revision: 2, primary: "b", learners: [copyAt("c")] }));
    expect(broken).toEqual(["generation", "generation"]);
  });
});

describe("the leadership checker", () => {
  type Said = readonly [worker: string, epoch: number, more?: { replayed: true }];

  function acknowledge(...said: readonly Said[]): Rule[] {
    const broken: Rule[] = [];
    const holding = { key: "k", value: '"v"', epoch: 9, sequence: 9 };
    const leaderships = new Leaderships({
      workers: 2,
      heldAt: () => holding,
      broken: (rule) => broken.push(rule),
    });
    said.forEach(([worker, epoch, more], index) => {
      const entry = { key: "k", value: '"v"', epoch, sequence: index + 1 };
      const answer = { entry, acks: 1, required: 1, ...more };
      leaderships.acknowledged({ process: `${worker}.0`, worker, answer, sinceMs: 0 });
    });
    return broken;
  }

  test("allows one worker to acknowledge in several epochs of a generation", () => {
    expect(acknowledge(["a", 1], ["a", 1.5], ["b", 2])).toEqual([]);
  });

  test("reports two workers that acknowledge in one generation", () => {
    expect(acknowledge(["a", 1.1], ["b", 1.2])).toEqual(["leaders"]);
  });

  test("allows a replay by another worker, but only of a write that a quorum has stored", () => {
    expect(acknowledge(["b", 1, { replayed: true }], ["a", 1])).toEqual([]);
    expect(acknowledge(["b", 10, { replayed: true }])).toEqual(["held"]);
  });
});
