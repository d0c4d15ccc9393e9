/** An error starts with the first sentence that Redis 7.4 sends for the same cause. */
import { beforeAll, describe, expect, test } from "bun:test";
import { errorReply } from "#server/redis/resp/errors.ts";
import { checkScope } from "#server/security/scope.ts";
import type { Token } from "#server/security/tokens.ts";
import { start } from "../support/processes/beside-files.ts";
import type { Holder } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { hasReference, REFERENCES } from "../support/processes/references.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, loggedIn, redisNodes } from "./nodes.ts";
import { type Line, OK, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const { credentials } = nodes;
const MIB = 2 ** 20;
const LIBRARY =
  "#!lua name=a\nredis.register_function('f', function(_, a) return redis.call(unpack(a)) end)";
/** Users of Redis that are refused what the tokens of the same names are refused. */
const USERS = {
  admin: "~* &* +@all",
  read: "~* &* +@all -@write -publish",
  write: "~* &* +@all -@admin",
  app: "~app/* &app/* +@all -script|flush -function|flush",
  appAdmin: "~app/* &app/* +@all -@admin",
} satisfies Record<Holder, string>;

/** Expects Redis's first sentence, and then the advice. Without advice, the errors are equal. */
function expectSentence(reply: string | undefined, ofRedis: string | undefined, advice = ""): void {
  expect(ofRedis).toStartWith("-");
  if (advice === "") expect(reply).toBe(ofRedis);
  else expect(reply).toStartWith(`${ofRedis?.split(/\. |\.?\r\n/)[0]}. ${advice}`);
}

/** The first error of a command by itself, in a pipeline, in MULTI, and in scripts. */
async function errorsOf(wire: Wire, line: string): Promise<(string | undefined)[]> {
  const words = line.split(" ");
  const ways: Line[][] = [
    [line],
    [line, line],
    ["MULTI", line, "EXEC"],
    [["EVAL", "return redis.call(unpack(ARGV))", "0", ...words]],
    [["EVAL", "return redis.pcall(unpack(ARGV))", "0", ...words]],
    [["FCALL", "f", "0", ...words]],
  ];
  const errors = [];
  for (const lines of ways) {
    errors.push((await wire.pipelined(lines)).find((reply) => reply.startsWith("-")));
  }
  return errors;
}

describe.if(hasReference())("at a follower, with tokens", () => {
  let follower: GroupNode;

  const dialAs = (holder: Holder) => loggedIn(dial(follower), credentials.tokens[holder]);

  async function askRedis(holder: Holder, line: Line): Promise<string> {
    using wire = new Wire(await nodes.reference());
    expect(await wire.ask(`AUTH ${holder} ${holder}`)).toBe(OK);
    return await wire.ask(line);
  }

  beforeAll(async () => {
    ({ follower } = await nodes.pair({ ...credentials.access, MAX_VALUE_BYTES: "1MiB" }));
    using redis = new Wire(await nodes.reference());
    using kvnode = await dialAs("admin");
    for (const [name, rules] of Object.entries(USERS)) {
      await redis.ask(`ACL SETUSER ${name} on >${name} ${rules}`);
    }
    await redis.ask("CONFIG SET proto-max-bulk-len 1mb requirepass plum");
    for (const wire of [redis, kvnode]) {
      await wire.oneByOne([`SETRANGE full ${MIB - 1} x`, ["FUNCTION", "LOAD", LIBRARY]]);
    }
  });

  test.each<[Holder, string, string]>([
    ["read", "SET a 1", "The token read has the role read;"],
    ["read", "XGROUP DESTROY a b", "The token read has the role read;"],
    ["read", "PUBLISH a 1", "The token read has the role read;"],
    ["app", "GET secret", "The token app is limited to"],
    ["app", "RENAME app/a secret", "The token app is limited to"],
    ["app", "PUBLISH secret 1", "The token app is limited to"],
    ["admin", "APPEND full x", "A value of 1048577 bytes"],
    ["admin", `SETRANGE a ${MIB} x`, "A value of 1048577 bytes"],
    ["admin", `SETBIT a ${8 * MIB} 1`, "A value of 1048577 bytes"],
    ["admin", `BITFIELD a SET u8 #${MIB} 1`, "A value of 1048577 bytes"],
  ])("%s: %s, also in MULTI and scripts", async (holder, line, advice) => {
    using wire = await dialAs(holder);
    const ofRedis = await askRedis(holder, line);
    for (const error of await errorsOf(wire, line)) expectSentence(error, ofRedis, advice);
  });

  test.each<[Holder, Line, string]>([
    ["write", "SLOWLOG RESET", "The token write has the role write;"],
    ["appAdmin", "SLOWLOG RESET", "The token appAdmin is limited to"],
    ["app", "script FLUSH", "The token app is limited to"],
    ["app", "FUNCTION flush", "The token app is limited to"],
    ["app", "SUBSCRIBE secret", "The token app is limited to"],
    ["admin", "OBJECT FREQ full", "kvnode uses LRU"],
    ["admin", ["FUNCTION", "LOAD", "#!lua name=b\nwhile true do end"], "The script took more"],
    ["admin", "CONFIG SET databases 3", "CONFIG SET changes only"],
    ["admin", "CONFIG SET nosuch 3", "CONFIG SET changes only"],
    ["admin", "SELECT 2147483647", ""],
    ["admin", "SELECT 2147483648", ""],
    ["admin", "MOVE a -2147483649", ""],
    ["admin", "CLIENT UNBLOCK 1 ERROR x", ""],
    ["admin", "REPLCONF rdb-only x", ""],
    ["admin", "AUTH admin wrong", ""],
  ])("%s: %j", async (holder, line, advice) => {
    using wire = await dialAs(holder);
    const [reply, ofRedis] = await Promise.all([wire.ask(line), askRedis(holder, line)]);
    expectSentence(reply, ofRedis, advice);
  });

  test("a value that is too long gets the sentence of APPEND, and no protocol error", async () => {
    using wire = await dialAs("admin");
    const reply = await wire.ask(["SET", "a", "x".repeat(MIB + 1)]);
    expectSentence(reply, await askRedis("admin", "APPEND full x"), "A value of 1048577 bytes");
  });

  test.each(["GET a", "HELLO 3", "HELLO 4", "EXEC"])("without a login: %s", async (line) => {
    using wire = dial(follower);
    using redis = new Wire(await nodes.reference());
    expectSentence(await wire.ask(line), await redis.ask(line));
  });

  test("a token that is revoked while its command runs", async () => {
    using redis = new Wire(await nodes.reference());
    const token = { name: "old", prefix: "", revoked: AbortSignal.abort() } as Token;
    const reply = await Promise.try(checkScope, token, "a").catch(errorReply);
    expectSentence(`${reply}`, await redis.ask("GET a"), "The token old was revoked;");
  });
});

test.if(hasReference())("with too few replicas", async () => {
  const flags = ["--min-replicas-to-write", "1"];
  await using reference = await start(directory(), flags, REFERENCES["Redis 7.4"]);
  const { leader, follower } = await nodes.pair({ REPLICATION_TIMEOUT: "300ms" });
  using wire = dial(leader);
  using redis = new Wire(reference.port);
  follower.kill("SIGKILL");
  await waitUntil(async () => (await wire.ask("INFO")).includes("slaves:0"), { what: "the loss" });
  const [reply, ofRedis] = await Promise.all([wire.ask("SET a 1"), redis.ask("SET a 1")]);
  expectSentence(reply, ofRedis, "0 of 1 required followers");
});

test.if(hasReference())("under kvnode redis-server", async () => {
  const flags = ["--save", "", "--appendonly", "yes"];
  await using kvnode = await start(directory(), flags);
  await using reference = await start(directory(), flags, REFERENCES["Redis 7.4"]);
  using wire = new Wire(kvnode.port);
  using redis = new Wire(reference.port);
  async function compareLast(lines: Line[], advice: string): Promise<void> {
    const [replies, ofRedis] = await Promise.all([wire.pipelined(lines), redis.pipelined(lines)]);
    expectSentence(replies.at(-1), ofRedis.at(-1), advice);
  }

  await compareLast(["CONFIG SET daemonize yes"], "Set it when the node starts.");
  await compareLast(["CONFIG SET databases 3"], "It would have no effect");
  await compareLast(["CONFIG SET cluster-enabled yes"], "It is not supported");
  const fill = [["FUNCTION", "LOAD", LIBRARY], `SETRANGE large ${2 * MIB} x`];
  await compareLast([...fill, "BGREWRITEAOF", "BGSAVE"], "An AOF rewrite is in progress;");
  const advice = "The node leader has reached its maxmemory of 1MiB;";
  await compareLast(["CONFIG SET maxmemory 1mb", "SET a 1"], advice);
  const ofRedis = await redis.ask("SET a 1");
  for (const error of await errorsOf(wire, "SET a 1")) expectSentence(error, ofRedis, advice);
});
