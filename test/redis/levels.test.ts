/** A command whose feature level the group has not reached is refused before anything applies. */
import { beforeAll, describe, expect, test } from "bun:test";
import { resolve } from "node:path";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, OK } from "./wire.ts";

const { nodes } = redisNodes();
const FILES = ["trial-commands.ts", "../../src/main.ts"].map((it) => resolve(import.meta.dir, it));
nodes.command = [process.execPath, "--preload", ...FILES];

const REFUSED = expect.stringMatching(/^-ERR unknown command '(CLIENT )?AHEAD(_RO)?', .* upgrade /);
const ABORTED = expect.stringMatching(/^-EXECABORT /);
const [QUEUED, NIL, NONE] = ["+QUEUED\r\n", "$-1\r\n", ":0\r\n"];
const SCRIPT = "redis.call('SET', 'x', 1) return redis.pcall(unpack(ARGV))";

let pair: Record<"leader" | "follower", GroupNode>;

beforeAll(async () => {
  pair = await nodes.pair();
});

describe.each(["follower", "leader"] as const)("at a %s", (place) => {
  test("a command of the newest level runs in a new group", async () => {
    using wire = dial(pair[place]);
    expect(await wire.oneByOne([`NEWEST ${place} b`, `GET ${place}`])).toEqual([
      NIL,
      bulk("written"),
    ]);
    const script = ["EVAL", "return redis.call('NEWEST', 'c', 'b')", "0"];
    expect(await wire.ask(script)).toBe(NIL);
  });

  test.each(["AHEAD a b", "AHEAD_RO a b", "CLIENT AHEAD"])(
    "%s is refused alone and in a pipeline, and aborts its MULTI",
    async (line) => {
      using wire = dial(pair[place]);
      expect(await wire.ask(line)).toEqual(REFUSED);
      expect(await wire.pipelined(["SET p 1", line, "SET q 1"])).toEqual([OK, REFUSED, OK]);
      const transaction = ["MULTI", "SET x 1", line, "SET y 1", "EXEC"];
      const replies = [OK, QUEUED, REFUSED, QUEUED, ABORTED];
      expect(await wire.oneByOne(transaction)).toEqual(replies);
      expect(await wire.pipelined(transaction)).toEqual(replies);
      expect(await wire.ask("EXISTS a x y")).toBe(NONE);
    },
  );

  test("a script that calls such a command applies nothing, also in MULTI", async () => {
    using wire = dial(pair[place]);
    const script = ["EVAL", SCRIPT, "0", "AHEAD", "a", "b"];
    expect(await wire.ask(script)).toEqual(REFUSED);
    expect(await wire.pipelined(["SET p 1", script, "SET q 1"])).toEqual([OK, REFUSED, OK]);
    const transaction = ["MULTI", "SET y 1", script, "EXEC"];
    expect(await wire.oneByOne(transaction)).toEqual([OK, QUEUED, QUEUED, REFUSED]);
    expect(await wire.ask("EXISTS a x y")).toBe(NONE);
  });
});
