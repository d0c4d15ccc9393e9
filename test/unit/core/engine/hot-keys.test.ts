/** Requests that wait for the same key run in order of arrival and share a batch. */

import { expect, test } from "bun:test";
import { refusal } from "#base/errors.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { ManualLeader, written } from "./manual-leader.ts";

const increment = (key = "n"): Operation => ({ do: "increment", key, by: "1" });
const valueIn = ({ results }: TransactionAnswer) => results[0]?.value;

/** A leader whose write of 1 to `n` is not committed yet. */
function busyLeader(): ManualLeader {
  const leader = new ManualLeader();
  leader.redis(increment()).catch(() => {});
  return leader;
}

test("a write that is acknowledged before an earlier one says so, for WAIT", async () => {
  const leader = busyLeader();
  const [early, late] = [leader.redis(increment("a")), leader.redis(increment("b"))];
  leader.commit(2);
  expect(await early).toMatchObject({ acks: 1, required: 1, followsGap: true });
  leader.commit();
  expect(await late).not.toHaveProperty("followsGap");
});

test("increments that wait for one key share one replication round", async () => {
  const leader = busyLeader();
  const answers = Promise.all(Array.from({ length: 4 }, () => leader.redis(increment())));
  expect(written(leader)).toEqual(["n=1"]);
  expect((await leader.finish(answers)).map(valueIn)).toEqual(["2", "3", "4", "5"]);
  expect(written(leader)).toEqual(["n=1", "n=5"]);
});

test("a blind write queues behind waiting requests, and other keys are not delayed", async () => {
  const leader = busyLeader();
  const answers = Promise.all([
    leader.redis(increment()),
    leader.redis({ do: "put", key: "n", value: "10" }),
    leader.redis({ do: "put", key: "other", value: "1" }),
    leader.redis(increment()),
  ]);
  expect(written(leader)).toEqual(["n=1", "other=1"]);
  expect((await leader.finish(answers)).map(valueIn)).toEqual(["2", undefined, undefined, "11"]);
});

test("a request that returns a version is the last writer of its batch", async () => {
  const leader = busyLeader();
  const answers = Promise.all([
    leader.redis(increment()),
    leader.http({ do: "add", key: "n", by: 10 }),
    leader.redis(increment()),
    leader.http({ do: "get", key: "n" }),
    leader.redis(increment()),
  ]);
  const [, added, , read] = await leader.finish(answers);
  expect(written(leader)).toEqual(["n=1", "n=12", "n=13", "n=14"]);
  expect(added.results[0]).toMatchObject({ value: "12", version: { sequence: 2 } });
  expect(read.results[0]).toMatchObject({ value: "13", version: { sequence: 3 } });
  expect(read.version).toBeNull();
});

test("a precondition is checked only against committed writes", async () => {
  const leader = busyLeader();
  void leader.redis(increment());
  const conditions = [{ key: "n", version: "2.1" }];
  const swapped = leader.http({ do: "put", key: "n", value: "0" }, { conditions });
  await expect(leader.finish(swapped)).rejects.toMatchObject({
    details: { version: "2.2", value: 2 },
  });
});

test("a request that read its batch's writes is answered only when they commit", async () => {
  const leader = busyLeader();
  const write = leader.redis({ do: "put", key: "n", value: '"text"' });
  void leader.redis(increment()).catch(() => {});
  const others = [
    leader.redis({ do: "put", key: "n", value: '"more"' }),
    leader.redis(increment()),
    leader.redis({ do: "get", key: "n" }),
  ];
  const outcomes = Promise.allSettled([write, ...others]);
  leader.commit();
  leader.timeOut();
  const ends = (await outcomes).map((end) => (end.status === "rejected" ? end.reason.outcome : ""));
  expect(ends).toEqual(["", "indeterminate", "refused", "refused"]);
});

test("a request that aborts leaves nothing in the batch that it shares", async () => {
  const leader = busyLeader();
  void leader.redis(increment());
  const aborted = leader.redis(increment(), { do: "renew", key: "absent", ttlMs: 5 });
  const last = leader.redis(increment());
  await expect(leader.finish(aborted)).rejects.toMatchObject({ code: "not_found" });
  expect(valueIn(await last)).toBe("3");
});

test("a request for two keys waits for both, and keeps its place in both queues", async () => {
  const leader = busyLeader();
  void leader.redis(increment("m"));
  const answers = Promise.all([
    leader.redis(increment(), increment("m")),
    leader.redis(increment("m")),
  ]);
  leader.commit(2);
  expect(written(leader)).toEqual(["n=1", "m=1"]);
  await leader.finish(answers);
  expect(written(leader)).toEqual(["n=1", "m=1", "n=2 m=3"]);
});

test("a long queue is split into batches of limited size", async () => {
  const leader = busyLeader();
  const answers = Promise.all(Array.from({ length: 20_000 }, () => leader.redis(increment())));
  expect((await leader.finish(answers)).map(valueIn).at(-1)).toBe("20001");
  expect(leader.batches.length).toBeWithin(10, 40);
});

test("waiting requests are refused at their deadline, and when the leadership ends", async () => {
  for (const end of ["timeout", "deposed"]) {
    const leader = busyLeader();
    const outcomes = Promise.allSettled([leader.redis(increment()), leader.redis(increment())]);
    if (end === "timeout") leader.timeOut();
    else leader.engine.end(() => refusal("recovering", "Handing over."));
    const refused = { reason: { outcome: "refused" } };
    expect(await outcomes).toMatchObject([refused, refused]);
    expect([leader.engine.busy, written(leader)]).toEqual([false, ["n=1"]]);
  }
});

test("a version is not reported for a value that the same request then replaces", async () => {
  const leader = busyLeader();
  void leader.redis(increment());
  const operations = [{ do: "get", key: "n" } as const, increment()];
  const { results } = await leader.finish(leader.engine.execute({ conditions: [], operations }));
  const shown = results.map(({ value, version }) => `${value} at ${version?.sequence}`);
  expect(shown).toEqual(["2 at 2", "3 at 3"]);
});

test("a delete reports the version of a tombstone that its own batch writes", async () => {
  const leader = busyLeader();
  void leader.redis({ do: "delete", key: "n" });
  const { results } = await leader.finish(leader.http({ do: "delete", key: "n" }));
  expect(results[0]).toMatchObject({ existed: false, tombstone: { epoch: 2, sequence: 2 } });
});

test("plain writes to different keys share no batch", async () => {
  const leader = new ManualLeader();
  await leader.finish(
    Promise.all([
      leader.redis({ do: "put", key: "a", value: "1" }),
      leader.redis({ do: "get", key: "a" }, { do: "get", key: "b" }),
      leader.redis({ do: "put", key: "a", value: "2" }),
      leader.redis({ do: "put", key: "b", value: "3" }),
    ]),
  );
  expect(written(leader)).toEqual(["a=1", "a=2", "b=3"]);
});

test("keys count toward the size of a batch, even if they have no value", async () => {
  const leader = busyLeader();
  const answers = Array.from({ length: 20 }, (_, request) => {
    const keys = Array.from({ length: 500 }, (_, index) => `${request}/${index}`);
    return leader.redis(
      increment(),
      ...keys.map((key) => ({ do: "put", key, value: "" }) as const),
    );
  });
  await leader.finish(Promise.all(answers));
  expect(Math.max(...leader.batches.map(({ length }) => length))).toBeLessThan(2_000);
});

test("the limit on a request's values counts bytes, not characters", async () => {
  const leader = new ManualLeader();
  await leader.finish(leader.http({ do: "put", key: "a", value: `"${"語".repeat(1_000)}"` }));
  const read = leader.http({ do: "get", key: "a" }, { bytesMax: 2_000 });
  await expect(read).rejects.toMatchObject({ code: "too_large" });
});
