/** After an election that lost writes, a replica may hold any subset of the leader's batches. */
import { expect, test } from "bun:test";
import fc from "fast-check";
import type { Entry } from "../../../src/entries/entry.ts";
import { Replica } from "../../../src/entries/replica.ts";
import { createInterpreter } from "../../../src/redis/interpreter/interpreter.ts";
import type { InterpreterParts } from "../../../src/redis/interpreter/script-session.ts";
import { createSeededRandom } from "../../../src/simulation/seeded-random.ts";
import { HASHES } from "../../redis/collections/hashes.ts";
import { LISTS } from "../../redis/collections/lists.ts";
import { key, line, of, often } from "../../redis/collections/random-lines.ts";
import { SETS } from "../../redis/collections/sets.ts";
import { SORTED_SETS } from "../../redis/collections/sorted-sets.ts";
import { STREAMS } from "../../redis/collections/streams.ts";
import { SEED } from "../../support/seed.ts";
import { cases } from "../../support/tier.ts";
import { ManualLeader } from "./manual-leader.ts";

const KEYS = ["@a", "@b", "@c", "@s", "@set", "@lex"];
const server = { maxValueBytes: 1_000, counts: { hits: 0, misses: 0 } };
const { run } = createInterpreter({ server } as InterpreterParts);

async function ask(leader: ManualLeader, command: string): Promise<string | undefined> {
  const answer = leader.redis({
    do: "call",
    key: "@a",
    keys: KEYS,
    args: command.split(" "),
    writes: true,
    protocol: 2,
    database: 0,
    script: undefined,
    grant: undefined,
  });
  return (await leader.finish(answer)).results[0]?.value;
}

function leaderOf(entries: readonly Entry[]): ManualLeader {
  const replica = new Replica();
  for (const entry of entries) replica.apply(entry);
  return new ManualLeader(replica, { run });
}

test.each(Object.entries({ HASHES, LISTS, SETS, SORTED_SETS, STREAMS }))(
  "commands on %s are answered whichever earlier ones were lost",
  async (_, { command }) => {
    const random = createSeededRandom(SEED);
    const any = fc.oneof(often(command, 30), often(line(of("RENAME|COPY"), key, key), 1));
    let kept: Entry[] = [];
    for (let election = 0; election < cases(20); election++) {
      const leader = leaderOf(kept);
      for (const one of fc.sample(any, { seed: SEED + election, numRuns: 60 })) {
        expect(await ask(leader, one)).toEndWith("\r\n");
        leader.engine.tick();
      }
      kept = [...kept, ...leader.batches.filter(() => random.next() < 0.6).flat()];
    }
    const leader = leaderOf(kept);
    await leader.finish(leader.redis(...KEYS.map((key) => ({ do: "delete" as const, key }))));
    for (let step = 0; step < 3; step++) await leader.finish(Promise.resolve(leader.engine.tick()));
    expect(leader.replica.collections.members).toBe(0);
  },
);

test("a queue that has lost a push reports its true length, and drains to nothing", async () => {
  const old = leaderOf([]);
  for (const elements of ["a", "b c", "d"]) await ask(old, `RPUSH @a ${elements}`);
  const leader = leaderOf(old.batches.toSpliced(1, 1).flat());
  const replies = [];
  for (const command of ["LLEN", "LPOP", "LPOP", "LLEN"]) {
    replies.push(await ask(leader, `${command} @a`));
  }
  expect(replies).toEqual([":2\r\n", "$1\r\na\r\n", "$1\r\nd\r\n", ":0\r\n"]);
  expect(leader.replica.keys).toBe(0);
});
