/** How a node counts for its clients in WAIT, with a leader that the test plays. */
import { expect, test } from "bun:test";
import { type Holders, mayHaveLost } from "#core/contracts/requests/holders.ts";
import type { TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import type { Wait, WaitAnswer } from "#core/contracts/requests/wait.ts";
import type { Version } from "#core/entries/formats/version.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { type Count, HolderCounts } from "#server/redis/session/holder-counts.ts";
import { OwnWrites, Written } from "#server/redis/session/own-writes.ts";

/** Epoch 2 has taken over the writes of epoch 1 up to 1.10. */
const SECOND = { epoch: 2, forcedEpoch: 2, history: [{ epoch: 1, complete: 10, last: 10 }] };
const ANSWER: TransactionAnswer = { version: null, results: [], acks: 2, required: 0 };

function createNode() {
  const clock = new VirtualClock();
  const asked: (PromiseWithResolvers<WaitAnswer> & { wait: Wait; isCanceled?: true })[] = [];
  const service = {
    execute: async () => ({ ...ANSWER, span: { from: 0, to: { epoch: 2, sequence: 50 } } }),
    block(wait: Wait) {
      const question: (typeof asked)[number] = { ...Promise.withResolvers(), wait };
      asked.push(question);
      return {
        answer: question.promise,
        cancel: () => Object.assign(question, { isCanceled: true }),
      };
    },
  };
  const counts = new HolderCounts({ service, clock });
  function watch(...versions: Version[]) {
    const written = new Written();
    for (const version of versions) written.add(version);
    const seen: (number | "lost")[] = [];
    const counted = (count: Count) => seen.push(count === "lost" ? count : count.followers);
    const stop = counts.watch({ partition: 0, written, onDisk: false, counted });
    clock.advanceNow(0.1);
    return { seen, stop };
  }
  /** Without watermarks, the leader is gone. */
  function answer(watermarks?: number[]) {
    const followers = watermarks?.map((watermark) => ({ watermark, durable: true })) ?? [];
    const value = JSON.stringify({ ...SECOND, durable: true, followers } satisfies Holders);
    asked
      .at(-1)
      ?.resolve(watermarks && { ...ANSWER, results: [{ key: "", version: null, value }] });
    clock.advanceNow(1);
  }
  return { clock, asked, watch, answer };
}

test("waiting clients share one question, which ends with the last of them", () => {
  const { clock, asked, watch, answer } = createNode();
  const clients = Array.from({ length: 500 }, (_, at) => watch({ epoch: 2, sequence: 11 + at }));
  answer([11, 0]);
  answer([510, 11]);
  clock.advanceNow(60_000);
  expect(asked.map(({ wait }) => wait.holders?.upTo)).toEqual([11, 510, 510]);
  expect([clients[0]?.seen, clients[1]?.seen]).toEqual([[1, 2], [1]]);
  for (const { stop } of clients) stop();
  clock.advanceNow(60_000);
  expect(asked.map(({ isCanceled }) => isCanceled)).toEqual([undefined, undefined, true]);
});

test("a count falls when a follower or the leader is gone", () => {
  const { watch, answer } = createNode();
  const { seen } = watch({ epoch: 2, sequence: 20 });
  for (const watermarks of [[20, 20], [20], undefined, [20]]) answer(watermarks);
  expect(seen).toEqual([2, 1, 0, 1]);
});

test("a new leader counts only if it has kept each write", () => {
  const firstCount = (...versions: [epoch: number, sequence: number][]) => {
    const { watch, answer } = createNode();
    const { seen } = watch(...versions.map(([epoch, sequence]) => ({ epoch, sequence })));
    answer([50, 50]);
    return seen[0];
  };
  expect(firstCount([1, 10])).toBe(2);
  expect(firstCount([1, 11])).toBe("lost");
  expect(firstCount([1, 11], [2, 20])).toBe("lost");
  expect(firstCount([1.5, 5])).toBe("lost");
  expect(firstCount([3, 5])).toBe(0);
});

test("a write older than the leader's history is kept, unless an election was forced since", () => {
  const history = Array.from({ length: 16 }, (_, at) => ({ epoch: 5 + at, complete: 9, last: 9 }));
  const write = { epoch: 2, sequence: 7 };
  expect(mayHaveLost({ epoch: 21, forcedEpoch: 2, history }, write)).toBe(false);
  expect(mayHaveLost({ epoch: 21, forcedEpoch: 3, history }, write)).toBe(true);
});

test("the holders in a write's reply are trusted only briefly", () => {
  const clock = new VirtualClock();
  const writes = new OwnWrites(clock);
  writes.add(0, { epoch: 1, sequence: 1 }, 2);
  writes.add(1, { epoch: 1, sequence: 1 }, 1);
  expect(writes.recentHolders()).toBe(1);
  clock.advanceNow(11);
  writes.add(1, { epoch: 1, sequence: 2 }, 1);
  expect(writes.recentHolders()).toBeUndefined();
});
