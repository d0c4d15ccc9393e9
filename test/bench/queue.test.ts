/** The failover experiment of `bench:queue`: its counting, and one kill of a real leader. */
import { expect, test } from "bun:test";
import { runExperiment, toRounds } from "../../bench/queue/experiment.ts";
import { startKvnodeStore } from "../../bench/queue/kvnode-store.ts";
import { createSeededRandom } from "../support/seeded-random.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

test("lost, repeated and rejected jobs and the longest gaps are counted for each kill", () => {
  const jobs = [
    { sentAt: 1, acceptedAt: 2, ranAt: [3, 80] },
    { sentAt: 9, acceptedAt: 11, ranAt: [] },
    { sentAt: 12, ranAt: [] },
    { sentAt: 13, acceptedAt: 70, ranAt: [90] },
    { sentAt: 101, acceptedAt: 150, ranAt: [160] },
  ].map((job) => ({ ...job, delayed: false }));
  const kills = [10, 110].map((at) => ({ at, recoveredAt: at + 90 }));
  expect(toRounds(jobs, kills)).toMatchObject([
    { accepted: 3, rejected: 1, lost: 1, repeated: 1, noAcceptMs: 59, noRunMs: 70 },
    { accepted: 1, rejected: 0, lost: 0, repeated: 0, noAcceptMs: 50, noRunMs: 50 },
  ]);
});

test("BullMQ loses no accepted job if the leader is killed while replication lags", async () => {
  const directory = makeDirectory();
  const options = { directory, logDirectory: directory, timeoutMs: 1_000, delayMs: 20 };
  await using store = await startKvnodeStore(options);
  const plan = { kills: 1, rate: 20, steadyMs: 100, lockMs: 3_000, random: createSeededRandom(1) };
  const { rounds } = await runExperiment(store, plan);
  expect(rounds).toMatchObject([{ lost: 0 }]);
  expect(rounds[0]?.accepted).toBeGreaterThan(0);
});
