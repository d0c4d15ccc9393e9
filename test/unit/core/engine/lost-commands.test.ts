/** After an election that lost writes, a replica may hold any subset of the leader's batches. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import type { Entry } from "#core/entries/formats/entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import type { InterpreterParts } from "#server/redis/interpreter/script-session.ts";
import { HASHES } from "../../../redis/collections/hashes.ts";
import { LISTS, LONG_LISTS } from "../../../redis/collections/lists.ts";
import { key, line, of, often } from "../../../redis/collections/random-lines.ts";
import { SETS } from "../../../redis/collections/sets.ts";
import { SORTED_SETS } from "../../../redis/collections/sorted-sets.ts";
import { LONG_STREAMS, STREAMS } from "../../../redis/collections/streams.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { cases } from "../../../support/runner/tier.ts";
import { ManualLeader } from "./manual-leader.ts";

const KEYS = ["@a", "@b", "@c", "@s", "@set", "@lex"];
const server = { maxValueBytes: 9_000, counts: { hits: 0, misses: 0 } };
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

test.each(Object.entries({ HASHES, LISTS, LONG_LISTS, SETS, SORTED_SETS, STREAMS, LONG_STREAMS }))(
  "commands on %s are answered whichever earlier ones were lost",
  async (_, { command }) => {
    const random = createSeededRandom(SEED);
    const any = fc.oneof(often(command, 30), often(line(of("RENAME|COPY"), key, key), 1));
    let kept: Entry[] = [];
    for (let election = 0; election < cases(20); election++) {
      const leader = leaderOf(kept);
      for (const one of await fc.sample(any, { seed: SEED + election, numRuns: 60 })) {
        expect(await ask(leader, one)).toEndWith("\r\n");
        leader.tick();
      }
      kept = [...kept, ...leader.batches.filter(() => random.next() < 0.6).flat()];
    }
    const leader = leaderOf(kept);
    await leader.finish(leader.redis(...KEYS.map((key) => ({ do: "delete" as const, key }))));
    for (let step = 0; step < 3; step++) await leader.finish(Promise.resolve(leader.tick()));
    expect(leader.replica.collections.members).toBe(0);
  },
);

test.each([
  ["single members", 3_000, ["a", "b c", "d"], "ad"],
  ["chunks", 250, ["a b c d e f g h i", "j k l m", "n"], "abcdefmn"],
])("a queue of %s that has lost a push drains to nothing", async (_, length, pushes, left) => {
  const old = leaderOf([]);
  for (const push of pushes) {
    await ask(old, `RPUSH @a ${push.replace(/\w/g, (letter) => letter.repeat(length))}`);
  }
  const leader = leaderOf(old.batches.toSpliced(1, 1).flat());
  expect(await ask(leader, "LLEN @a")).toBe(`:${left.length}\r\n`);
  for (const letter of left) expect(await ask(leader, "LPOP @a")).toEndWith(`${letter}\r\n`);
  expect(leader.replica.keys).toBe(0);
});
