/** A command reaches only keys that were checked, even if its author forgets that rule. */
import { beforeAll, describe, expect, test } from "bun:test";
import { resolve } from "node:path";
import type { Holder } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { dial, loggedIn, redisNodes } from "./nodes.ts";
import { bulk, OK, times } from "./wire.ts";

const { nodes, directory } = redisNodes();
const FILES = ["trial-commands.ts", "../../src/main.ts"].map((it) => resolve(import.meta.dir, it));
nodes.command = [process.execPath, "--preload", ...FILES];

const UNCHECKED = expect.stringMatching(/^-ERR The command used a key that it had not declared/);
const NOPERM = expect.stringMatching(/^-NOPERM .* "app\/"/);
const NIL = "$-1\r\n";
const CALL = "return redis.pcall(unpack(ARGV))";

let pair: Record<"leader" | "follower", GroupNode>;

beforeAll(async () => {
  pair = await nodes.pair(nodes.credentials.access);
  using wire = await dialAs("write", pair.leader);
  await wire.ask("MSET other/price secret app/price 7");
});

const dialAs = (holder: Holder, node: GroupNode) =>
  loggedIn(dial(node), nodes.credentials.tokens[holder]);

describe.each(["leader", "follower"] as const)("at a %s", (place) => {
  test("a command can't use a key that it has not declared, and then applies nothing", async () => {
    using wire = await dialAs("app", pair[place]);
    for (const name of ["PEEK", "POKE"]) {
      const line = `${name} app/a other/price`;
      expect(await wire.ask(line)).toEqual(UNCHECKED);
      expect(await wire.ask(["EVAL", CALL, "0", ...line.split(" ")])).toEqual(UNCHECKED);
      const replies = await wire.oneByOne(["MULTI", "SET app/a 1", line, "EXEC"]);
      expect(replies.at(-1)).toEqual(UNCHECKED);
    }
    expect(await wire.ask("GET app/a")).toBe(NIL);
  });

  test("a command does not get the keys of the commands around it", async () => {
    using wire = await dialAs("write", pair[place]);
    const lines = ["SET b 1", "POKE a b", "SET b 2", "PEEK a b", "MGET a b"];
    const expected = [OK, UNCHECKED, OK, UNCHECKED, `*2\r\n${NIL}${bulk("2")}`];
    expect(await wire.pipelined(lines)).toEqual(expected);
    const script = "redis.call('GET', 'b') return redis.call('PEEK', 'a', 'b')";
    expect(await wire.ask(["EVAL", script, "1", "b"])).toEqual(UNCHECKED);
  });

  test("a key that is found at run time must be within the token's prefix", async () => {
    using wire = await dialAs("app", pair[place]);
    for (const name of ["REACH_RO", "REACH"]) {
      const lines = [`${name} app/b app/price`, `${name} app/c other/price`];
      const inScripts = lines.map((line) => ["EVAL", CALL, "0", ...line.split(" ")]);
      expect(await wire.oneByOne(lines)).toEqual([bulk("7"), NOPERM]);
      expect(await wire.pipelined(lines)).toEqual([bulk("7"), NOPERM]);
      expect(await wire.oneByOne(inScripts)).toEqual([bulk("7"), NOPERM]);
      const [exec] = (await wire.oneByOne(["MULTI", ...lines, "EXEC"])).slice(-1);
      expect(exec).toStartWith(`*2\r\n${bulk("7")}-NOPERM`);
    }
    expect(await wire.ask("MGET app/b app/c")).toBe(`*2\r\n${bulk("written")}${NIL}`);
  });
});

test("a key that is found at run time must be in the command's partition", async () => {
  const { workers } = await nodes.cluster(directory(), {});
  using wire = dial(workers[0]);
  await wire.ask("SET {a}price 7");
  expect(await wire.ask("REACH_RO {a}list {a}price")).toBe(bulk("7"));
  const replies = await wire.oneByOne(times(20, (at) => `REACH_RO {a}list {${at}}price`));
  expect(new Set(replies.map((reply) => reply.split(" ")[0]))).toEqual(
    new Set([NIL, "-CROSSSLOT"]),
  );
});
