/** A node without peers that answers reads while its disk fails, and the limits of that. */
import { expect, test } from "bun:test";
import type { Transaction } from "#core/contracts/requests/transaction.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import { MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { FlushingGroup } from "../engine/flushing-group.ts";
import { operationsOf, redisServer } from "../engine/redis-leader.ts";

const newStorages = keptStorages();
const REFUSED = { code: "storage_failed", outcome: "refused" };
const INDETERMINATE = { code: "storage_failed", outcome: "indeterminate" };

async function startNode({ followers = 0, readsOnFailedDisk = true } = {}) {
  const storages = newStorages();
  const group = new MemoryCluster({ followers, writeQuorum: 0, createStorage: storages.create });
  const server = redisServer();
  const { run, ended } = createInterpreter({ server });
  group.leader.interpreter = { run, ...(ended && { ended }) };
  Object.assign(group.leader.settings, { readsOnFailedDisk });
  await group.start();
  await group.outcome(group.write("key", "1"));
  const { service } = group.leader;
  const execute = (line: string | string[], more: Partial<Transaction> = {}) => {
    const operations = operationsOf(line, server);
    return service.execute({ conditions: [], operations, unversioned: true, ...more });
  };
  const ask = (line: string | string[]) => execute(line).then(({ results }) => results[0]?.value);
  /** Fails the test if the outcome comes only with a deadline or a retry of the disk. */
  async function atOnce<T>(outcome: Promise<T>): Promise<T> {
    const startMs = group.clock.nowMs();
    const result = await group.outcome(outcome);
    expect(group.clock.nowMs() - startMs).toBeLessThan(100);
    return result;
  }
  return { group, storages, service, execute, ask, atOnce };
}

test("reads that wait for a write are answered when the disk rejects that write", async () => {
  const { group, storages, service, ask, atOnce } = await startNode();
  storages.fail("leader");
  const outcomes = await atOnce(
    Promise.all([
      kvErrorOf(() => group.write("key", "2")),
      ask("GET key"),
      service.readLinearizable("key"),
      ask(["EVAL", "return redis.call('DBSIZE')", "0"]),
      kvErrorOf(() => ask("INCR key")),
    ]),
  );
  expect(outcomes).toMatchObject([INDETERMINATE, "2", { value: "2" }, ":1\r\n", REFUSED]);
  expect(service.readLocal("key")).toMatchObject({ value: "2" });
});

test("a read in the rejected batch is answered, and a write without effect is not", async () => {
  const { storages, service, ask, atOnce } = await startNode();
  // The others wait for this write, and then share a batch.
  const stored = ask("INCR key").then(() => storages.fail("leader"));
  const batch = Promise.all([
    kvErrorOf(() => ask("INCR key")),
    ask("GET key"),
    kvErrorOf(() => ask("SETNX key other")),
    service.readLinearizable("key"),
  ]);
  await atOnce(stored);
  expect(await atOnce(batch)).toMatchObject([INDETERMINATE, "3", REFUSED, { value: "3" }]);
});

test("a flush whose entry is unstored holds up no read", async () => {
  const storages = newStorages();
  const options = { followers: 0, writeQuorum: 0, createStorage: storages.create };
  const group = new FlushingGroup(options, { readsOnFailedDisk: true });
  await group.start();
  await group.fill(100);
  storages.fail("leader");
  expect(await kvErrorOf(() => group.flush())).toMatchObject(INDETERMINATE);
  expect(await group.ask("GET old:1")).toBeUndefined();
  expect(await group.ask(["EVAL", "return redis.call('DBSIZE')", "0"])).toBe(":0\r\n");
});

test("the record of an unstored write does not confirm its retry", async () => {
  const { group, storages, service, execute, atOnce } = await startNode();
  const once = { idempotencyKey: "order-1", fingerprint: "1" };
  const increment = () => execute("INCR key", { once, unversioned: false });
  storages.fail("leader");
  expect(await atOnce(kvErrorOf(increment))).toMatchObject(INDETERMINATE);
  expect(await atOnce(kvErrorOf(increment))).toMatchObject(REFUSED);
  storages.mend("leader");
  await group.untilHolds(() => service.readiness().ready);
  expect(await group.outcome(increment())).toMatchObject({ replayed: true });
  expect(service.readLocal("key")).toMatchObject({ value: "2" });
});

test.each([
  ["without the setting", { readsOnFailedDisk: false }],
  ["with a peer, even one that no write needs", { followers: 1 }],
])("a node shows no unstored write %s", async (_, options) => {
  const { group, storages, service, ask } = await startNode(options);
  storages.fail("leader");
  await group.outcome(kvErrorOf(() => group.write("key", "2")));
  for (const read of [() => service.readLocal("key"), () => ask("GET key")]) {
    expect(await group.outcome(kvErrorOf(read))).toMatchObject({ code: "storage_failed" });
  }
  const linearizable = await group.outcome(kvErrorOf(() => service.readLinearizable("key")));
  expect(linearizable.code).toBe("quorum_timeout");
});
