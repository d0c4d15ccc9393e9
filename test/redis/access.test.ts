/** Tokens and TLS on the Redis port of a follower that forwards writes. */

import { beforeAll, expect, test } from "bun:test";
import type { TLSSocket } from "node:tls";
import { COLLECTION_COMMANDS } from "#server/redis/commands/table/catalog.ts";
import { COMMANDS } from "#server/redis/commands/table/table.ts";
import { Credentials, HOLDER_NAMES, type Holder } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes, runAt } from "./nodes.ts";
import { bulk, encode, OK, times } from "./wire.ts";

const { nodes, directory } = redisNodes();
const { credentials } = nodes;
const { tokens } = credentials;
const ca = credentials.authority.cert;
const WRITES = new RegExp(
  "^(p?set|mset|get(set|del|ex)|append|del|unlink|incr|decr|p?expire(at)? |persist|flush|" +
    "bitop|bitfield |pfadd|pfmerge|s?publish|rename|copy|move|script (flush|kill)|" +
    "function (load|delete|flush|kill))",
);
const LINES = Object.entries(COMMANDS)
  .filter(([name]) => !/^(auth|monitor|quit|reset|[ps]?subscribe)$/.test(name))
  // collections/access.test.ts has valid arguments for these.
  .filter(([name]) => !COLLECTION_COMMANDS[name])
  .map(([name, { arity }]) => times(Math.abs(arity), (at) => name.split("|")[at] ?? "1").join(" "));
let node: GroupNode;

beforeAll(async () => {
  node = (await nodes.pair(credentials.env)).follower;
});

async function dialAs(holder: Holder) {
  const wire = dial(node, { ca });
  expect(await wire.ask(`AUTH anybody ${tokens[holder]}`)).toBe(OK);
  return wire;
}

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
  const forbidden = LINES.filter((line) => {
    if (/^(slowlog (get|len|reset)|client kill|config (re)?set)/.test(line))
      return holder !== "admin";
    if (!holder.startsWith("app")) return holder === "read" && WRITES.test(line);
    if (/^(getbit|bit\w+|pfcount|getrange|substr|touch|memory usage|p?expiretime) /.test(line))
      return true;
    if (/^object (?!help)/.test(line)) return true;
    if (/^(flush|script|function kill)/.test(line)) return line.startsWith("script flush");
    return WRITES.test(line) || /^(m?get|exists|type|strlen|lcs|p?ttl|watch|keys) /.test(line);
  });
  expect(LINES.filter((_, at) => replies[at]?.startsWith("-NOPERM "))).toEqual(forbidden);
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
  const lines = ["SET app/a 1", "GET secret", "MSET app/b 1 secret 2", "DEL app/a secret"];
  const replies = await wire.pipelined([...lines, "MULTI", "GET secret", "EXEC"]);
  expect(replies.map((reply) => reply[0]).join("")).toBe("+---+--");
  const merged = ["MULTI", "SET app/a 1", "EXEC", "PUBLISH secret 1", "SET app/a 1"];
  const mixed = await wire.pipelined([...merged, "MULTI", "DEL app/a", "PUBLISH secret 1", "EXEC"]);
  expect(mixed.map((reply) => reply[0]).join("")).toBe("++*-+++--");
  const reads = await wire.pipelined(["GET app/a", "GET app/a", "GET secret", "GET app/a"]);
  expect(reads.map((reply) => reply[0]).join("")).toBe("$$-$");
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
  const lines = ["MONITOR", `AUTH ${tokens.write}`, "MONITOR", `AUTH ${tokens.admin}`, "MONITOR"];
  expect((await wire.pipelined(lines)).map((reply) => reply[0]).join("")).toBe("-+-++");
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
  const lines = ["SET app/a 1", "GET secret", "ZUNION 2 app/a b", "PUBLISH b 1", "MONITOR", "NO"];
  const checks = lines.map((line) => script("acl_check_cmd", line));
  expect((await app.pipelined(checks)).map((reply) => reply[0]).join("")).toBe(":$$$$-");
  expect((await read.pipelined(checks)).map((reply) => reply[0]).join("")).toBe("$::$$-");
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
