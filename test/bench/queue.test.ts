/** The failover experiment of `bench:queue`: its counting, and faults of a real leader. */
import { expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { PYTHON } from "../../bench/queue/application.ts";
import { runExperiment, toRounds } from "../../bench/queue/experiment.ts";
import { startKvnodeStore } from "../../bench/queue/kvnode-store.ts";
import { has, succeeds } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

test("lost and repeated jobs, errors, exits and the pause are counted for each fault", () => {
  const jobs = [
    { sentAt: 1, acceptedAt: 2, ranAt: [3, 80] },
    { sentAt: 9, acceptedAt: 10, ranAt: [] },
    { sentAt: 12, ranAt: [] },
    { sentAt: 101, acceptedAt: 102, ranAt: [105] },
    { sentAt: 111, acceptedAt: 112, ranAt: [125] },
  ];
  const observed = { title: "RQ", jobs, errors: [{ at: 12, message: "closed" }], exits: [300] };
  const kills = [10, 110].map((at) => ({ fault: "kill" as const, at, recoveredAt: at + 90 }));
  expect(toRounds(observed, kills)).toMatchObject([
    { accepted: 2, lost: 1, repeated: 1, errors: 1, exits: 0, noRunMs: 77, rejected: 1 },
    { accepted: 2, lost: 0, repeated: 0, errors: 0, exits: 1, noRunMs: 20, noAcceptMs: 10 },
  ]);
});

const hasPython = has("Celery and RQ", succeeds(PYTHON, "-c", "import redis, celery, rq"));

test.if(hasPython)("queues at a surviving node only pause when the leader fails", async () => {
  const directory = makeDirectory();
  const options = { directory, logDirectory: directory, timeoutMs: 2_000 };
  await using store = await startKvnodeStore(options);
  const { applications, failovers } = await runExperiment(store, {
    libraries: ["bullmq", "celery", "rq"],
    faults: ["kill", "freeze"],
    rate: 5,
    random: createSeededRandom(1),
  });
  const clean = { lost: 0, repeated: 0, exits: 0 };
  for (const each of applications) {
    expect(each.errors).toEqual([]);
    expect(each.jobs.filter(({ acceptedAt }) => acceptedAt === undefined)).toEqual([]);
    expect(toRounds(each, failovers)).toMatchObject([clean, clean]);
  }
});
