/** Tokens and TLS on the Redis port of a follower that forwards writes. */

import { beforeAll, expect, test } from "bun:test";
import type { TLSSocket } from "node:tls";
import { COMMANDS, commandOf } from "#server/redis/commands/table/table.ts";
import { Credentials, HOLDER_NAMES, type Holder } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { ADMINISTRATION, MODE_CHANGES, READS, SHARED_WRITES, WRITES } from "./access-examples.ts";
import { dial, loggedIn, redisNodes, runAt } from "./nodes.ts";
import { bulk, encode, OK, times, type Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const { credentials } = nodes;
const { tokens } = credentials;
const ca = credentials.authority.cert;
const LINES = [...READS, ...WRITES, ...SHARED_WRITES, ...ADMINISTRATION];
const [QUEUED, NOPERM, ABORTED] = ["+QUEUED", "-NOPERM", "-EXECABORT"];
let node: GroupNode;

beforeAll(async () => {
  node = (await nodes.pair(credentials.env)).follower;
});

const dialAs = (holder: Holder) => loggedIn(dial(node, { ca }), `anybody ${tokens[holder]}`);

/** Pipelines the lines, and compares the start of each reply with the text beside it. */
async function expectReplies(wire: Wire, steps: readonly [line: string, start: string][]) {
  const replies = await wire.pipelined(steps.map(([line]) => line));
  const starts = steps.map(([line, start], at) => [line, replies[at]?.slice(0, start.length)]);
  expect(starts).toEqual([...steps]);
}

test("every command has an example", () => {
  const shown = new Set([...LINES, ...MODE_CHANGES].map((line) => commandOf(line.split(" "))));
  const missing = Object.values(COMMANDS).filter((command) => !shown.has(command));
  const advice = "Add an example of each of these commands to test/redis/access-examples.ts.";
  expect(
    missing.map(({ typed }) => typed),
    advice,
  ).toEqual([]);
});

test("no command runs without a token", async () => {
  using wire = await dialAs("admin");
  await wire.ask("RESET");
  expect(await wire.ask("AUTH wrong")).toStartWith("-WRONGPASS ");
  for (const reply of await wire.pipelined(LINES)) expect(reply).toMatch(/^-.*NOAUTH /);
  expect(await wire.ask(`HELLO 3 AUTH default ${tokens.read}`)).toStartWith("%7");
});

test.each(HOLDER_NAMES)("the token %s can run only its permitted commands", async (holder) => {
  using wire = await dialAs(holder);
  const replies = await wire.pipelined(LINES);
  const hasPrefix = holder.startsWith("app");
  const forbidden = LINES.filter((line) => {
    if (ADMINISTRATION.includes(line)) return holder !== "admin";
    if (hasPrefix) return SHARED_WRITES.includes(line) || line.split(" ").includes("key");
    return holder === "read" && !READS.includes(line);
  });
  expect(LINES.filter((_, at) => replies[at]?.startsWith("-NOPERM "))).toEqual(forbidden);
});

/** Returns the commands that were not refused for the token, directly or in a script. */
async function permittedAmong(commands: readonly string[][], holder: Holder): Promise<string[]> {
  using wire = await dialAs(holder);
  const permitted: string[] = [];
  for (const words of commands) {
    const command = commandOf(words);
    const inScript = ["EVAL", "return redis.pcall(unpack(ARGV))", "0", ...words];
    const runsInScripts = command.kind !== "node" || command.inScript !== undefined;
    for (const reply of await wire.pipelined(runsInScripts ? [words, inScript] : [words])) {
      if (!reply.startsWith("-NOPERM ")) permitted.push(`${words.join(" ")} → ${reply}`);
    }
  }
  return permitted;
}

test("a command needs the prefix for each of its keys, also in a script", async () => {
  const withOneForeignKey = LINES.flatMap((line) => {
    const words = line.split(" ");
    const own = words.map((word) => (word === "key" ? "app/own" : word));
    return words.flatMap((word, at) => (word === "key" ? [own.with(at, "secret")] : []));
  });
  expect(await permittedAmong(withOneForeignKey, "app")).toEqual([]);
});

test("a command needs the role to write, also in a script", async () => {
  const writes = WRITES.map((line) => line.split(" "));
  expect(await permittedAmong(writes, "read")).toEqual([]);
});

test("a token with a prefix gets only the keyspace events of its own keys", async () => {
  using admin = await dialAs("admin");
  using app = await dialAs("app");
  expect(await admin.ask("CONFIG SET notify-keyspace-events KEg")).toBe(OK);
  expect(await app.ask("CONFIG GET notify-keyspace-events")).toEndWith(bulk("gKE"));
  await app.oneByOne(["SUBSCRIBE __keyevent@0__:del", "PSUBSCRIBE __keys*"]);
  await admin.oneByOne([
    "MSET secret 1 app/e 1",
    "DEL secret app/e",
    "CONFIG SET notify-keyspace-events ",
  ]);
  expect(await app.reply()).toBe(encode("pmessage __keys* __keyspace@0__:app/e del"));
  expect(await app.reply()).toBe(encode("message __keyevent@0__:del app/e"));
});

test("a token with a prefix sees and changes only its own keys", async () => {
  using admin = await dialAs("admin");
  using wire = await dialAs("app");
  await admin.ask("SET secret 1");
  await expectReplies(wire, [
    ["SET app/a 1", OK],
    ["GET secret", NOPERM],
    ["MSET app/b 1 secret 2", NOPERM],
    ["DEL app/a secret", NOPERM],
    ["MULTI", OK],
    ["GET secret", NOPERM],
    ["EXEC", ABORTED],
  ]);
  // Transactions and messages are merged with the writes around them.
  await expectReplies(wire, [
    ["MULTI", OK],
    ["SET app/a 1", QUEUED],
    ["EXEC", `*1\r\n${OK}`],
    ["PUBLISH secret 1", NOPERM],
    ["SET app/a 1", OK],
    ["MULTI", OK],
    ["DEL app/a", QUEUED],
    ["PUBLISH secret 1", NOPERM],
    ["EXEC", ABORTED],
  ]);
  // Consecutive GETs share a dispatch.
  await expectReplies(wire, [
    ["GET app/a", bulk("1")],
    ["GET app/a", bulk("1")],
    ["GET secret", NOPERM],
    ["GET app/a", bulk("1")],
  ]);
  const own = `*1\r\n${bulk("app/a")}`;
  expect(await wire.oneByOne(["KEYS *", "DBSIZE"])).toEqual([own, ":1\r\n"]);
  expect(await wire.ask("SCAN 0")).toEndWith(own);
  const picks = await wire.pipelined(times(20, () => "RANDOMKEY"));
  expect(new Set(picks)).toEqual(new Set([bulk("app/a")]));
  expect(await wire.ask("INFO")).not.toContain("keys=");
});

test("a token with a prefix can't continue the scan of another", async () => {
  using admin = await dialAs("admin");
  using wire = await dialAs("app");
  await admin.ask("MSET other1 1 other2 1");
  const cursor = (await admin.ask("SCAN 0 COUNT 1")).split("\r\n")[2];
  expect(await wire.ask(`SCAN ${cursor}`)).toContain("invalid cursor");
  expect(await admin.ask(`SCAN ${cursor}`)).toStartWith("*2");
});

test("a token's prefix applies to channels", async () => {
  using admin = await dialAs("admin");
  using other = await dialAs("read");
  using wire = await dialAs("app");
  await other.pipelined(["SUBSCRIBE secret", "SUBSCRIBE app/a", "PSUBSCRIBE secret*"]);
  for (const line of ["SUBSCRIBE app/a secret", "PUBLISH secret 1", "PUBSUB NUMSUB secret"]) {
    expect(await wire.ask(line)).toStartWith("-NOPERM ");
  }
  const seen = await wire.pipelined(["PUBSUB CHANNELS", "PUBSUB CHANNELS s*", "PUBSUB NUMPAT"]);
  expect(seen).toEqual([encode("app/a"), "*0\r\n", ":0\r\n"]);
  await wire.ask("PSUBSCRIBE *");
  expect(await admin.pipelined(["PUBLISH secret 1", "PUBLISH app/b 2"])).toEqual([
    ":2\r\n",
    ":1\r\n",
  ]);
  expect(await wire.reply()).toBe(encode("pmessage * app/b 2"));
});

test("MONITOR needs an admin token without a prefix for as long as it runs", async () => {
  using wire = await dialAs("appAdmin");
  await expectReplies(wire, [
    ["MONITOR", NOPERM],
    [`AUTH ${tokens.write}`, OK],
    ["MONITOR", NOPERM],
    [`AUTH ${tokens.admin}`, OK],
    ["MONITOR", OK],
  ]);
  await wire.send(encode(`AUTH ${tokens.read}`));
  expect(await wire.rest()).not.toContain("AUTH");
});

test("a token can't list or unblock the connections of another", async () => {
  using blocked = await dialAs("write");
  using same = await dialAs("write");
  using other = await dialAs("appAdmin");
  const id = (await blocked.ask("CLIENT ID")).slice(1, -2);
  const [list, unblock] = [`CLIENT LIST ID ${id}`, `CLIENT UNBLOCK ${id}`];
  void blocked.ask("BLPOP none 0");
  await waitUntil(async () => (await same.ask(list)).includes("flags=b"), { what: "the wait" });
  expect(await other.pipelined([list, unblock])).toEqual([bulk(""), ":0\r\n"]);
  expect(await same.ask(unblock)).toBe(":1\r\n");
});

test("a script learns only what its token may see and do", async () => {
  using app = await dialAs("app");
  using read = await dialAs("read");
  const script = (name: string, args: string) =>
    `EVAL return(redis.${name}(unpack(ARGV))) 0 ${args}`;
  const [yes, no, unknown] = [":1", "$-1", "-ERR"];
  const checks = [
    { line: "SET app/a 1", asApp: yes, asReader: no },
    { line: "GET secret", asApp: no, asReader: yes },
    { line: "ZUNION 2 app/a b", asApp: no, asReader: yes },
    { line: "PUBLISH b 1", asApp: no, asReader: no },
    { line: "MONITOR", asApp: no, asReader: no },
    { line: "NO", asApp: unknown, asReader: unknown },
  ];
  for (const { line, asApp, asReader } of checks) {
    await expectReplies(app, [[script("acl_check_cmd", line), asApp]]);
    await expectReplies(read, [[script("acl_check_cmd", line), asReader]]);
  }
  await app.ask("SET app/a 1");
  const picks = await app.pipelined(times(20, () => script("call", "RANDOMKEY")));
  for (const pick of picks) expect(pick).toContain("\napp/");
  expect(await app.ask(script("call", "INFO all"))).not.toMatch(/db0|cmdstat/);
  expect(await app.ask(script("call", "PUBSUB NUMSUB secret"))).toStartWith("-NOPERM");
});

test("a subscription does not outlast a change to a narrower token", async () => {
  using wire = await dialAs("read");
  await wire.pipelined(["HELLO 3", "SUBSCRIBE secret"]);
  expect(await wire.pipelined([`AUTH ${tokens.write}`, "PING"])).toEqual([OK, "+PONG\r\n"]);
  expect(await wire.pipelined([`AUTH ${tokens.app}`, "PING"])).toEqual([OK, ""]);
});

test("large replies arrive intact over TLS, including the last one before closing", async () => {
  using wire = await dialAs("read");
  const word = "\xc3\xa9".repeat(200_000);
  wire.socket.pause();
  await wire.send(`${encode(["ECHO", word]).repeat(25)}QUIT\r\n`);
  wire.socket.resume();
  expect((await wire.rest()) === bulk(word).repeat(25) + OK).toBe(true);
});

test.if(has("redis-cli"))("redis-cli --tls can connect", async () => {
  const flags = `--tls --cacert ${credentials.tls.TLS_CA} -a ${tokens.write}`;
  expect((await runAt(node, `redis-cli ${flags} INCR cli`)).stdout).toBe("1\n");
});

test("a renewed certificate and a revoked token take effect without a restart", async () => {
  using kept = await dialAs("admin");
  using revoked = await dialAs("write");
  await revoked.pipelined(["MULTI", "SET late 1"]);
  using subscriber = await dialAs("read");
  await subscriber.ask("SUBSCRIBE news");
  using blocked = await dialAs("write");
  const popped = blocked.ask("BLPOP jobs 0");
  const isBlocked = async () => (await kept.ask("INFO clients")).includes("blocked_clients:1");
  await waitUntil(isBlocked, { what: "the client to block" });
  credentials.renew({ name: "renewed" });
  credentials.admit(["admin"]);
  const isRenewed = async () => {
    using wire = await dialAs("admin");
    return (wire.socket as TLSSocket).getPeerCertificate().subject.CN === "renewed";
  };
  await waitUntil(isRenewed, { what: "the new certificate", intervalMs: 100 });
  await waitUntil(async () => (await revoked.ask("PING")).includes("NOAUTH"), { what: "NOAUTH" });
  expect(await revoked.ask("EXEC")).toStartWith("-EXECABORT");
  expect(await subscriber.rest()).toBe("");
  expect(await popped).toStartWith("-NOAUTH ");
  expect(await kept.ask("SETNX late 1")).toBe(":1\r\n");
});

test("with TLS_CLIENT_CA only clients with a valid certificate can connect", async () => {
  const { tls } = credentials;
  const strict = nodes.start({ ...tls, TLS_CLIENT_CA: tls.TLS_CA, WRITE_QUORUM: "0" });
  const ask = (line: string) => dial(strict, { ca, ...credentials.issue() }).ask(line);
  await waitUntil(async () => (await ask("SET a 1")) === OK, { what: "a write", intervalMs: 100 });
  const foreign = new Credentials(directory()).issue();
  const expired = credentials.issue({ notAfter: new Date(Date.now() - 60_000) });
  for (const shown of [undefined, { ca }, { ca, ...foreign }, { ca, ...expired }]) {
    expect(await dial(strict, shown).ask("SET a 2")).not.toContain(OK);
  }
  expect(await ask("GET a")).toBe(bulk("1"));
});
