/** Compares how scripts convert numbers with Redis 7.4, at the edges of each C type. */
import { beforeAll, describe, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { dial, hasRedis, redisNodes } from "./nodes.ts";
import { REPLIES, replying, SWEEPS, sweeping } from "./number-corpus.ts";
import { type Line, Wire } from "./wire.ts";

const { nodes } = redisNodes();

// On another processor, Redis itself gives other results.
describe.if(hasRedis() && process.arch === "x64")("a script gets the results of Redis", () => {
  let node: GroupNode;

  beforeAll(async () => {
    node = await nodes.alone({ SCRIPT_TIMEOUT: "10s" });
  });

  async function repliesOfBoth(lines: readonly Line[]) {
    using ours = dial(node);
    using theirs = new Wire(await nodes.reference());
    const [kvnode, redis] = await Promise.all([ours.pipelined(lines), theirs.pipelined(lines)]);
    return { kvnode, redis };
  }

  /** Compares the last reply, which has one string for each input. */
  async function compare(expression: string, inputs: readonly string[], lines: readonly Line[]) {
    const { kvnode, redis } = await repliesOfBoth(lines);
    expect(redis.at(-1)).toStartWith(`*${inputs.length}\r\n`);
    const labeled = (reply = "") =>
      reply
        .split(/\r\n\$\d+\r\n/)
        .map((result, at) => `${expression} with ${inputs[at - 1] ?? "all"}: ${result}`);
    expect(labeled(kvnode.at(-1))).toEqual(labeled(redis.at(-1)));
  }

  test.each(Object.entries(SWEEPS))("%s", async (_, { inputs, expressions }) => {
    for (const expression of expressions) {
      await compare(expression, inputs, [["EVAL", sweeping(expression, inputs), "0"]]);
    }
  });

  test("in a function", async () => {
    for (const { inputs, expressions } of Object.values(SWEEPS)) {
      const [expression = ""] = expressions;
      const body = sweeping(expression, inputs);
      const register = `redis.register_function('sweep', function() ${body} end)`;
      const load = ["FUNCTION", "LOAD", "REPLACE", `#!lua name=numbers\n${register}`];
      await compare(expression, inputs, [load, "FCALL sweep 0"]);
    }
  });

  test.each([2, 3])("as a reply in RESP%d", async (protocol) => {
    const lines = REPLIES.expressions.flatMap((statement) =>
      REPLIES.inputs.map((input) => ["EVAL", replying(statement, input), "0"]),
    );
    const { kvnode, redis } = await repliesOfBoth([`HELLO ${protocol}`, ...lines]);
    expect(kvnode.slice(1)).toEqual(redis.slice(1));
  });
});
