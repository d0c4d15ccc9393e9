/**
 * Hashes of 100 fields, one of which has a TTL. Feature level 8 packs them, but the backups of
 * release 1.0.0-rc.2 would cut such a packed hash, so level 7 must not.
 */
import { expect } from "bun:test";
import { times, Wire } from "../redis/wire.ts";
import { runCommands } from "../support/data/redis-dataset.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import type { Place } from "./fleet.ts";

const FIELDS = times(100, (index) => `f${index}`).sort();
const TIMED = "f99";

/** Resolves to the hash's key. */
export async function storeTimedHash({ redisPort }: Place, name: string): Promise<string> {
  const key = `timed-${name}`;
  using wire = new Wire(redisPort);
  // A busy leader may refuse a command, which then has not run.
  const untilRun = (command: string) =>
    waitUntil(async () => {
      const reply = await wire.ask(command);
      return !reply.startsWith("-TRYAGAIN The leader is busy") && reply;
    });
  const pairs = FIELDS.map((field) => `${field} ${field}`).join(" ");
  expect(await untilRun(`HSET ${key} ${pairs}`)).toBe(":100\r\n");
  expect(await untilRun(`HEXPIRE ${key} 3600 FIELDS 1 ${TIMED}`)).toBe("*1\r\n:1\r\n");
  return key;
}

/** Each node serves the hashes whole, and has them whole in its backup. */
export async function checkTimedHashes(places: readonly Place[], keys: readonly string[]) {
  for (const { url, redisPort } of places) {
    const { text } = await untilStatus(200, "GET", `${url}/backup`);
    const lines = text.split("\n").filter((line) => /"(timed-[^"]+|field":"f\d+)"/.test(line));
    const records = lines.map((line) => JSON.parse(line));
    for (const key of keys) {
      const commands = [
        ["HVALS", key],
        ["HTTL", key, "FIELDS", 2, "f0", TIMED],
      ];
      const [values, ttls] = (await runCommands(redisPort, commands)) as [string[], number[]];
      expect(values.sort(), `${key} at ${url}`).toEqual(FIELDS);
      expect(ttls).toEqual([-1, expect.closeTo(3_600, -3)]);

      const { id } = records.findLast((record) => record.key === key);
      const members = records.filter((record) => record.in === id);
      const fieldsOf = (some: typeof members) => some.map(({ member }) => member.field).sort();
      expect(fieldsOf(members), `${key} in the backup of ${url}`).toEqual(FIELDS);
      expect(fieldsOf(members.filter((member) => "ends" in member))).toEqual([TIMED]);
    }
  }
}
