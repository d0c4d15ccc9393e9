/** RANDOMKEY. It lists keys as SCAN does, so it sees the same ones. */
import { systemClock } from "../../base/clock.ts";
import { randomBelow, systemRandom } from "../../base/random.ts";
import { TimeSlice } from "../../base/time-slice.ts";
import type { Client, Commands } from "../client.ts";
import type { Args } from "../parser.ts";
import { bulk, nil, type Reply } from "../reply.ts";
import type { Rewind } from "../rewind.ts";
import { pickKey, type Seek } from "./random-descent.ts";
import { atNode } from "./shapes.ts";

/** How many extra keys a page may have, to make up for those that are left out. */
const SKIPPED_MAX = 250;

export const RANDOM_KEY: Commands = {
  randomkey: atNode(1, randomKey, { inMulti: "lists" }),
};

async function randomKey(_: Args, client: Client, rewind?: Rewind): Promise<Reply> {
  const { database, protocol } = client;
  const slice = new TimeSlice(systemClock);
  // However many are pipelined or run on other connections, only one starts in each turn.
  await slice.next();
  const { made, gone = [] } = rewind?.changesIn(database) ?? {};
  const seek: Seek = async (prefix, from, limit) => {
    const keys: string[] = [];
    let after = from;
    do {
      if (slice.over) await slice.next();
      // Inside MULTI, a page may consist of keys that only later commands create.
      const asked = limit + Math.min(made?.size ?? 0, SKIPPED_MAX);
      const options = { prefix, after, limit: asked, values: false };
      const page = await client.keyspace.list(database, options);
      for (const { key } of page.items) if (!made?.has(key)) keys.push(key);
      after = page.next;
    } while (after !== null && keys.length < limit);
    return keys.slice(0, limit);
  };
  const listed = await pickKey(seek, systemRandom);
  // Keys that later commands of a MULTI delete are no longer listed, but are candidates too.
  const keys = [...gone];
  if (listed !== undefined) keys.push(listed);
  const key = keys[randomBelow(systemRandom, keys.length)];
  return key === undefined ? nil(protocol) : bulk(key);
}
