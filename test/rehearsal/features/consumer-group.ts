/** A stream with a consumer group. Every entry is processed, and none is new twice. */
import assert from "node:assert/strict";
import { pairsOf, type Reply } from "../connection.ts";
import { type Context, type Feature, together } from "../feature.ts";
import { Ledger, ONCE } from "../ledger.ts";

type Entry = [id: string, fields: [name: string, job: string]];

export const STREAM = "app/orders";
const ENTRIES_KEPT = 500;

export function consumerGroup({ redis, conditions }: Context): Feature {
  const [producer, consumer] = [redis(), redis()];
  const ledger = new Ledger(conditions);
  const processed = new Set<string>();

  /** Returns the number of entries. `from` is `>` for new ones, and `0` for pending ones. */
  const consume = async (from: string, options = "COUNT 10") => {
    const command = `XREADGROUP GROUP workers ada ${options} STREAMS ${STREAM} ${from}`;
    const [, entries] = (await consumer.call<[string, Entry[]] | null>(command)) ?? [STREAM, []];
    for (const [id, [, job]] of entries) {
      const mayRepeat = from === "0" || conditions.mayLoseWrites;
      assert(mayRepeat || !processed.has(job), `job ${job} was delivered as new twice`);
      processed.add(job);
      await consumer.call(`XACK ${STREAM} workers ${id}`);
    }
    return entries.length;
  };
  return {
    async step(turn) {
      if (turn === 0) await producer.call(`XGROUP CREATE ${STREAM} workers 0 MKSTREAM`);
      const add = () => producer.call(`XADD ${STREAM} * job ${turn}`);
      await together(consume(">", "BLOCK 500"), ledger.record(`${turn}`, ONCE, add));
    },
    async verify() {
      while ((await consume("0")) + (await consume(">")) > 0);
      const jobs = (await producer.call<Entry[]>(`XRANGE ${STREAM} - +`)).map(([, [, job]]) => job);
      ledger.verifyJobs(jobs);
      assert.deepEqual([...new Set(jobs).difference(processed)], [], "jobs were skipped");
      const [group = []] = await producer.call<Reply[]>(`XINFO GROUPS ${STREAM}`);
      const { pending, lag } = Object.fromEntries(pairsOf<number>(group));
      assert.deepEqual({ pending, lag }, { pending: 0, lag: 0 });
      if (jobs.length < ENTRIES_KEPT) return;
      await producer.call(`XTRIM ${STREAM} MAXLEN 0`);
      ledger.clear();
      processed.clear();
    },
  };
}
