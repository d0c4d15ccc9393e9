/** The users of an `aclfile`, beside a real Redis that has the same file. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { RULES } from "#server/http/access/rules.ts";
import { CATEGORIES } from "#server/redis/commands/table/command.ts";
import { COMMANDS, commandOf, lookUp, PARENTS } from "#server/redis/commands/table/table.ts";
import { checkCommandRule } from "#server/redis-server/config/command-rules.ts";
import { type Server, start } from "../../support/processes/beside-files.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { byTier } from "../../support/runner/tier.ts";
import * as examples from "../access-examples.ts";
import { loggedIn } from "../nodes.ts";
import { type Line, OK, Wire } from "../wire.ts";

const isInRedis = (name: string, since: string) => since < "7.5" && !/^sentinel/i.test(name);
const OF_FILES = ["SAVE", "BGSAVE", "BGREWRITEAOF", "LASTSAVE", "SHUTDOWN ABORT"];
/** An example of each command and subcommand that both servers have. */
const LINES = Object.values(examples)
  .flat()
  .filter((line) => isInRedis(line, commandOf(line.split(" ")).since))
  .concat(OF_FILES, "SELECT 1", "EVAL 1 1 key", "SUBSCRIBE key", "PSUBSCRIBE k*", "PSUBSCRIBE ke*");

const LISTING = /^(KEYS|SCAN|RANDOMKEY)\b/;

const NAMES = [...PARENTS, ...Object.entries(COMMANDS)].flatMap(([name, { since }]) =>
  isInRedis(name, since) ? name : [],
);
const TARGET = fc.oneof(
  { weight: 4, arbitrary: fc.constantFrom("all", ...CATEGORIES).map((name) => `@${name}`) },
  { weight: 2, arbitrary: fc.constantFrom(...NAMES) },
  fc.constantFrom(...NAMES.filter((name) => PARENTS.has(name.split("|")[0] ?? ""))),
  fc.constantFrom("CLIENT", "config", "command", "select", "save", "debug", "cluster|info"),
);
const RULE = fc.oneof(
  { weight: 9, arbitrary: fc.tuple(fc.constantFrom("+", "-"), TARGET).map((it) => it.join("")) },
  fc.constantFrom("allcommands", "nocommands", "reset", "+select|1", "+get|KEY", "+ping|1"),
);
const RULE_LIST = fc.tuple(
  fc.constantFrom("+@all", "-@all"),
  fc.array(RULE, { minLength: 2, maxLength: 12 }),
  fc.constantFrom("~* &*", "~*", "~k* &k*", "~other* &other*", "~other* &*", "resetkeys"),
);
const RANDOM = (await fc.sample(RULE_LIST, { numRuns: byTier({ all: 200, long: 1_000 }) })).map(
  (it) => it.flat().join(" "),
);

const USERS = {
  root: "~* &* +@all",
  tenant: "~app:* &app:* +@all",
  app: "~* +@all -@dangerous",
  reader: "~* &* +@read",
  listener: "~app:* &* +psubscribe +monitor +info +client",
  keyless: "&* +@all",
  watcher: "~* +@read +select +monitor",
  info: "~* +info +monitor",
  narrow: "~app:* &app:* +@all -set -exec -blpop -get +get|app:a",
  nobody: "-@all",
  mailcow: "~QW_* -@all +get +hget +ping",
  spotahome: "-@all +ping",
  exporter:
    "-@all +@connection +memory -readonly +strlen +config|get +xinfo +pfcount -quit +zcard +type " +
    "+xlen -readwrite -command +client -wait +scard +llen +hlen +get +eval +slowlog " +
    "+cluster|info +cluster|slots +cluster|nodes -hello -echo +info +latency +scan -reset -auth " +
    "-asking",
  sentinel:
    "allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info " +
    "+client|setname +client|kill +script|kill",
  replica: "+psync +replconf +ping",
};
const LISTS = [...Object.values(USERS), ...RANDOM];

const newDirectory = temporaryDirectories(FAST_ROOT);
const httpPort = freePort();
let kvnode: Server;
let redis: Server;

const dialAs = (user: string, { port } = kvnode) => loggedIn(new Wire(port), `${user} ${user}`);

async function askAs(user: string, lines: readonly Line[], server = kvnode): Promise<string[]> {
  using wire = await dialAs(user, server);
  return await wire.pipelined(lines);
}

/** The lines that Redis denies, and the listings, which kvnode denies without a key pattern. */
async function dryRun(user: string, lines: readonly string[]): Promise<string[]> {
  const [description = ""] = await askAs("root", [`ACL GETUSER ${user}`], redis);
  const hasKeys = !description.includes("keys\r\n$0\r\n");
  const replies = await askAs(
    "root",
    lines.map((line) => `ACL DRYRUN ${user} ${line}`),
    redis,
  );
  expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
  return lines.filter((line, at) => replies[at] !== OK || (!hasKeys && LISTING.test(line)));
}

function isImmediate(line: string): boolean {
  const command = lookUp(line.split(" "));
  return command?.kind === "node" && command.inMulti === "immediate";
}

const inScript = (call: string, line: string) => [
  "EVAL",
  `return redis.${call}(unpack(ARGV))`,
  "0",
  ...line.split(" "),
];

async function statusOf(user: string, endpoint: string): Promise<number> {
  const [method = "", path] = endpoint.split(" ");
  const headers = { authorization: `Bearer ${user}`, "content-type": "application/json" };
  const body = method === "PUT" ? '{"value":"1"}' : null;
  const response = await fetch(`http://${HOST}:${httpPort}${path}`, { method, headers, body });
  await response.body?.cancel();
  return response.status;
}

beforeAll(async () => {
  const path = join(newDirectory(), "users.acl");
  // Each list has a twin that may open a transaction, in which commands are admitted but not run.
  const listed = LISTS.flatMap((rules, at) => [
    [`list${at}`, rules],
    [`twin${at}`, `${rules} +multi`],
  ]);
  const lines = [...Object.entries(USERS), ...listed].map(
    ([name, rules]) => `user ${name} ${rules} on >${name}`,
  );
  writeFileSync(path, ["user default on nopass -@all +echo", ...lines].join("\n"));
  const flags = ["--save", "", "--aclfile", path];
  const env = {
    KVNODE_PORT: `${httpPort}`,
    KVNODE_SLOWLOG_THRESHOLD: "0",
    KVNODE_NOTIFY_KEYSPACE_EVENTS: "K$",
  };
  kvnode = await start(newDirectory(), flags, { env });
  if (hasReference()) redis = await start(newDirectory(), flags, REFERENCES["Redis 7.4"]);
});

afterAll(() => Promise.all([kvnode?.stop("SIGKILL"), redis?.stop("SIGKILL")]));

describe.if(hasReference())("as in Redis", () => {
  test("random and published rules admit a command exactly when ACL DRYRUN allows it", async () => {
    const queued = LINES.filter((line) => !isImmediate(line));
    const immediate = ["WATCH key key", "MULTI", "EXEC", "DISCARD", "RESET", "QUIT"];
    expect(LINES.filter(isImmediate).toSorted()).toEqual(immediate.toSorted());
    const lines = [...queued, ...immediate];
    for (const [at, rules] of LISTS.entries()) {
      const [expected, [begun, ...inMulti], others] = await Promise.all([
        dryRun(`list${at}`, lines),
        askAs(`twin${at}`, ["MULTI", ...queued]),
        askAs(`list${at}`, immediate),
      ]);
      const replies = [...inMulti, ...others];
      const denied = lines.filter((_, line) => /^$|NOPERM/.test(replies[line] ?? ""));
      expect({ rules, begun, denied }).toEqual({ rules, begun: OK, denied: expected });
    }
  });

  test.each(["app", "narrow", "exporter"])("acl_check_cmd answers for %s", async (user) => {
    const replies = await askAs(
      user,
      LINES.map((line) => inScript("acl_check_cmd", line)),
    );
    expect(LINES.filter((_, at) => replies[at] !== ":1\r\n")).toEqual(await dryRun(user, LINES));
  });

  const alike = Object.keys(USERS).filter((user) => user !== "keyless");
  test.each(alike)("%s gets the same replies, also from scripts", async (user) => {
    const library =
      "#!lua name=a\n" +
      "redis.register_function('f', function(_, a) return redis.pcall(unpack(a)) end)";
    const calls = `GET app:a|GET app:a|GET app:b|GET QW_a|INCR app:n|SET app:a 2|INCR app:n|PING
      PUBLISH app:a 1|PUBLISH other 1|BLPOP app:l 0.001|ZUNION 2 app:z z|KEYS app:a
      SELECT 0`.split(/\||\n */);
    const lines = [
      ...calls,
      ...["MULTI", ...calls, "EXEC"],
      ...calls.flatMap((line) => [
        inScript("call", line),
        inScript("pcall", line),
        `FCALL f 0 ${line}`,
      ]),
      ...["SCRIPT FLUSH", "SLOWLOG RESET", "FUNCTION FLUSH", "RESET", "ECHO 1", "PING"],
    ];
    async function repliesAt(server: Server) {
      const setup = ["FLUSHALL", "MSET app:a 1 app:b 1", ["FUNCTION", "LOAD", "REPLACE", library]];
      await askAs("root", setup, server);
      return (await askAs(user, lines, server)).map((reply, at) => `${lines[at]} → ${reply}`);
    }
    expect(await repliesAt(kvnode)).toEqual(await repliesAt(redis));
  });
});

test.each((["Redis 7.4", "Redis 8", "Valkey"] as const).filter((it) => hasReference(it)))(
  "a rule may name any command or category of %s",
  async (reference) => {
    await using server = await start(newDirectory(), [], REFERENCES[reference]);
    const categories = ((await server.ask("ACL CAT")) as string[]).map((name) => `@${name}`);
    const names = [...categories, ...((await server.ask("COMMAND LIST")) as string[])];
    for (const name of names)
      expect(() => checkCommandRule(`-${name.toLowerCase()}`)).not.toThrow();
  },
);

test("a user's key prefix limits neither its channels nor its view of the server", async () => {
  using subscriber = await dialAs("listener");
  using root = await dialAs("root");
  expect(await subscriber.ask("INFO memory")).toContain("used_memory:");
  expect(await subscriber.ask("CLIENT LIST")).toContain("user=root");
  await subscriber.ask("PSUBSCRIBE *");
  expect(await root.ask("PUBLISH news 1")).toBe(":1\r\n");
  expect(await subscriber.reply()).toContain("news");
});

describe("a user sees no key or value that it may not read", () => {
  test("in MONITOR or an RDB file", async () => {
    const advice = "needs the rules ~* +@read +select";
    for (const user of ["listener", "tenant", "keyless", "info"]) {
      expect((await askAs(user, ["MONITOR"]))[0], user).toContain(advice);
    }
    for (const user of ["tenant", "keyless"]) {
      const [, reply] = await askAs(user, ["REPLCONF capa eof rdb-only 1", "SYNC"]);
      expect(reply, user).toContain(advice);
    }
    using monitor = await dialAs("watcher");
    expect(await monitor.ask("MONITOR")).toBe(OK);
    await askAs("root", ["SET card 4111"]);
    expect(await monitor.reply()).toContain('"AUTH"');
    expect(await monitor.reply()).toContain('"SET" "card" "4111"');
  });

  test("in a sample of the busiest keys", async () => {
    for (const user of ["listener", "tenant", "keyless", "info", "reader", "app"]) {
      expect(await statusOf(user, "GET /top?for=1ms"), user).toBe(403);
      expect((await askAs(user, ["CLIENT LIST TOP 1"]))[0], user).toStartWith("-NOPERM");
    }
    expect(await statusOf("watcher", "GET /top?for=1ms")).toBe(200);
  });

  test("in a listing", async () => {
    const listings = ["KEYS *", "SCAN 0", "RANDOMKEY"];
    const lines = [...listings, ...listings.map((line) => inScript("call", line))];
    for (const reply of await askAs("keyless", lines)) expect(reply).toContain("a key pattern");
  });

  test("in the slow log", async () => {
    await askAs("root", ["MSET card 1 app:slow 1"]);
    const logOf = async (user: string) => (await askAs(user, ["SLOWLOG GET -1"])).join();
    expect(await logOf("root")).toContain("card");
    expect(await logOf("tenant")).toContain("app:slow");
    expect(await logOf("tenant")).not.toContain("card");
    expect(await logOf("exporter")).toContain("... (2 more arguments)");
    expect(await logOf("exporter")).not.toMatch(/card|app:/);
  });

  test("in keyspace events or invalidations", async () => {
    using listener = await dialAs("listener");
    using keyless = await dialAs("keyless");
    await listener.ask("PSUBSCRIBE *");
    await keyless.oneByOne(["HELLO 3", "CLIENT TRACKING ON BCAST", "PSUBSCRIBE *"]);
    await askAs("root", ["SET card 1", "SET app:a 1"]);
    expect(await listener.reply()).toContain("__keyspace@0__:app:a");
    await askAs("root", ["PUBLISH news 1"]);
    expect(await keyless.reply()).toContain("news");
  });

  test("in a node's status", async () => {
    await askAs("root", ["SET card 4111"]);
    const textOf = async (user: string) => {
      const headers = { authorization: `Bearer ${user}` };
      return (await fetch(`http://${HOST}:${httpPort}/status`, { headers })).text();
    };
    expect(await textOf("root")).toContain('"card":"4111"');
    for (const user of ["exporter", "keyless", "info"]) {
      const text = await textOf(user);
      expect(text, user).toContain('"data_count"');
      expect(text, user).not.toContain('"card"');
    }
  });
});

test.each(["AUTH reader reader", "HELLO 2 SETNAME auth AUTH reader reader"])(
  "%s is refused in another user's transaction",
  async (line) => {
    const [, login, , exec] = await askAs("root", ["MULTI", line, "SET a 1", "EXEC"]);
    expect(login).toContain("log in before MULTI");
    expect(exec).toStartWith("-EXECABORT");
  },
);

test.each([
  ["app", "PUT /kv/app:a,GET /kv?db=1", "DELETE /kv?all=true,GET /status,GET /keys,GET /watch"],
  ["reader", "GET /kv/app:a,GET /kv", "PUT /kv/a,GET /kv?db=1,GET /backup,GET /via/any/watch"],
  ["tenant", "PUT /kv/app:a", "PUT /kv/other,GET /backup,PATCH /config"],
  ["narrow", "GET /ping", "GET /kv/app:b,HEAD /kv/app:b,PUT /kv/app:a,POST /batch"],
  ["exporter", "GET /metrics,GET /config", "GET /kv/app:a,GET /kv,GET /dump,GET /functions"],
])("over HTTP, %s gets %s, but not %s", async (user, allowed, forbidden) => {
  await askAs("root", ["SET app:a 1"]);
  for (const [endpoints, status] of [
    [allowed, 200],
    [forbidden, 403],
  ] as const) {
    for (const one of endpoints.split(",")) expect(await statusOf(user, one), one).toBe(status);
  }
});

test("over HTTP, a user without commands gets only the static pages", async () => {
  const open: string[] = [];
  for (const { method, path, rule } of RULES) {
    if (rule.needs === "node") continue;
    if ((await statusOf("nobody", `${method} ${path}`)) !== 403) open.push(path);
  }
  expect(open.join(" ")).toBe(
    "/health /ready /ping /ui/* /playground /stories /swagger /swagger/*",
  );
});
