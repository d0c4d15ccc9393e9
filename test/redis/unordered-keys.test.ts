/** The first Redis command that reads keys which the node has left out of its key order. */
import { expect, test } from "bun:test";
import { UNREAD_MAX } from "#core/entries/store/index-demand.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, OK, times } from "./wire.ts";

const { nodes } = redisNodes();
nodes.endWith("each test");

const LATE = `*2\r\n${bulk("a")}${bulk("b")}`;

test.each([
  [["KEYS *"], LATE],
  [["SCAN 0"], `*2\r\n${bulk("0")}${LATE}`],
  [["DBSIZE"], ":2\r\n"],
  [["DEL a", "RANDOMKEY"], bulk("b")],
  [["MULTI", "KEYS *", "EXEC"], `*1\r\n${LATE}`],
  [["MULTI", "SET c 1", "FLUSHDB", "DBSIZE", "EXEC"], `*3\r\n${OK}${OK}:0\r\n`],
])("%j sees the keys that were written last", async (lines, reply) => {
  using wire = dial(await nodes.alone());
  const unread = ["MSET", ...times(UNREAD_MAX + 1, (at) => [`old:${at}`, "1"]).flat()];
  await wire.oneByOne(["SET first 1", unread, "SELECT 1", "MSET b 1 a 1"]);
  expect((await wire.oneByOne(lines)).at(-1)).toBe(reply);
});
