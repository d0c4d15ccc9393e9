import { describe, expect, test } from "bun:test";
import { Lua } from "#server/redis/lua/lua.ts";
import type { ScriptHost } from "#server/redis/lua/run.ts";
import { ARGS, CORPUS, KEYS } from "./corpus.ts";
import recorded from "./recorded.json" with { type: "json" };
import { MIB, OK_HOST, run } from "./scripts.ts";

function replyOfRedis(request: string, protocol: 2 | 3): string {
  const reply = (recorded as Record<string, string[]>)[request]?.at(protocol === 2 ? 0 : -1);
  if (reply === undefined) throw new Error(`Run record.ts, which has not seen: ${request}`);
  return reply;
}

const host: ScriptHost = {
  ...OK_HOST,
  call: ([name, ...args], protocol) =>
    name === "ECHO"
      ? `$${args[0]?.length}\r\n${args[0]}\r\n`
      : replyOfRedis([name, ...args].join(" "), protocol),
};

/** The list of globals has Valkey's name too. */
function withoutServer(reply: string): string {
  return reply.replace(/^\*33(\r\n.*)\$6\r\nserver\r\n/s, "*32$1");
}

describe.each([2, 3] as const)("a RESP%d client gets the replies of Redis 7.4", (protocol) => {
  const lua = new Lua({ memoryBytes: 64 * MIB });

  test.each(Object.entries(CORPUS))("%s", (_, sources) => {
    const replies = sources.map((source) => ({
      source,
      ours: withoutServer(run(lua, source, { keys: KEYS, args: ARGS, protocol, host })),
      redis: replyOfRedis(source, protocol),
    }));
    expect(replies.filter(({ ours, redis }) => ours !== redis)).toEqual([]);
  });
});

// Redis sends the line break before 7.4.8, so this is not in the corpus.
test("a line break in an error does not end the reply", () => {
  const reply = run(new Lua({ memoryBytes: 64 * MIB }), "error('a\\r\\nb')");
  expect(reply).toMatch(/^-ERR user_script:1: a {2}b script: .*\r\n$/);
});
