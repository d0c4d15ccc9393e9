/** Scripts on real nodes. replies.test.ts compares their replies with those of Redis. */
import { beforeAll, describe, expect, test } from "bun:test";
import { hash } from "node:crypto";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, type Line, OK, times } from "./wire.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");
const NIL = "$-1\r\n";
const INCREMENT = "return redis.call('incr', KEYS[1])";

const shaOf = (script: string) => hash("sha1", script, "hex");
const run = (script: string, ...keys: string[]): Line => [
  "EVAL",
  script,
  String(keys.length),
  ...keys,
];

describe("in a group", () => {
  let leader: GroupNode;
  let follower: GroupNode;

  nodes.endWith("this block");
  beforeAll(async () => {
    ({ leader, follower } = await nodes.pair({
      SCRIPT_MEMORY: "16MiB",
    }));
  });

  test("a script's writes have one version, and those before an error are kept", async () => {
    using wire = dial(follower);
    const script = "redis.call('set','a',1) redis.call('set','b',2) redis.call('incr','a','b')";
    expect(await wire.ask(run(script))).toStartWith("-ERR Wrong number of args");
    const [a, b] = await Promise.all(["a", "b"].map((key) => nodes.ask(leader, `GET /kv/${key}`)));
    expect([a?.body.value, b?.body.value, a?.body.version]).toEqual(["1", "2", b?.body.version]);
  });

  test("concurrent scripts lose no increment, whether they declare the key or not", async () => {
    const undeclared = "return redis.call('set', 'n', (redis.call('get', 'n') or 0) + 1)";
    await Promise.all(
      times(12, async (client) => {
        using wire = dial(client % 2 === 0 ? leader : follower);
        const line = [run(INCREMENT, "n"), run(undeclared), "INCR n"][client % 3] as Line;
        for (const reply of await wire.oneByOne(times(25, () => line)))
          expect(reply).toMatch(/^[:+]/);
      }),
    );
    using wire = dial(follower);
    expect(await wire.ask("GET n")).toBe(bulk("300"));
  });

  test.each([
    ["an endless loop in pcall", "while true do pcall(function() while true do end end) end"],
    ["a pattern that backtracks", "string.find(string.rep('a', 300), string.rep('a-', 30) .. 'b')"],
    ["a string of gigabytes", "pcall(string.rep, 'x', 2e9)"],
    ["endless writes", "for i = 1, 1e9 do redis.pcall('set', 'lost' .. i % 99, i) end"],
    ["huge writes", "local v = string.rep('x', 1e5) for i = 1, 500 do redis.call('set', i, v) end"],
    ["endless messages", "while true do redis.pcall('publish', 'news', string.rep('x', 1e4)) end"],
  ])("a script with %s is stopped, and applies nothing", async (_, rest) => {
    using wire = dial(follower);
    const reply = await wire.ask(run(`redis.call('set', 'lost', 1) ${rest}`));
    expect(reply).toMatch(/^-ERR The script .* was stopped, so nothing was changed; .* SCRIPT_/);
    expect(await wire.oneByOne(["KEYS lost*", run("return 7")])).toEqual(["*0\r\n", ":7\r\n"]);
  });

  test("a script that keeps writing new members runs beyond SCRIPT_TIMEOUT", async () => {
    using wire = dial(follower);
    const script = `local function now() local t = redis.call('time') return t[1] + t[2] / 1e6 end
      local start, count = now(), 0
      while now() < start + 1 do count = redis.call('lpush', 'backlog', count) end
      return redis.call('lrem', 'backlog', 0, 0) + redis.call('del', 'backlog')`;
    expect(await wire.ask(run(script))).toBe(":2\r\n");
  });

  test("a script gets time for its arguments, although it finds none of them", async () => {
    using wire = dial(leader);
    const script = `local function now() local t = redis.call('time') return t[1] + t[2] / 1e6 end
      local start = now()
      while now() < start + 1 do redis.call('exists', ARGV[1]) end`;
    expect(await wire.ask(["EVAL", script, "0", ...times(50_000, String)])).toBe("$-1\r\n");
  });

  test("a stopped script fails its whole MULTI, but only itself in a pipeline", async () => {
    using wire = dial(follower);
    const lines = ["INCR before", run("string.rep('x', 2e9)"), "INCR after"];
    expect((await wire.pipelined(["MULTI", ...lines, "EXEC"])).pop()).toStartWith(
      "-ERR The script",
    );
    const replies = await wire.pipelined(lines);
    expect(replies).toEqual([":1\r\n", expect.stringContaining("was stopped"), ":1\r\n"]);
  });

  test("a long pipeline of scripts is split into transactions with their own budgets", async () => {
    using wire = dial(leader);
    await wire.pipelined(times(100, (index) => run(INCREMENT, `backlog${index}`)));
    const keys = ["backlog0", "backlog40", "backlog80"];
    const entries = await Promise.all(keys.map((key) => nodes.ask(leader, `GET /kv/${key}`)));
    expect(new Set(entries.map(({ body }) => body.version)).size).toBe(keys.length);
  });

  test("a script lists keys, including those that it has just written or deleted", async () => {
    using wire = dial(follower);
    await wire.ask("MSET list:1 v list:3 v list:4 v");
    const script = `redis.call('del', 'list:3') redis.call('mset', 'list:2', 1, 'list:5', 1)
      local cursor, scanned = '0', ''
      repeat
        local page = redis.call('scan', cursor, 'match', 'list:*', 'count', 2)
        cursor, scanned = page[1], scanned .. table.concat(page[2])
      until cursor == '0'
      return {table.concat(redis.call('keys', 'list:*')), scanned}`;
    const listed = bulk("list:1list:2list:4list:5");
    expect(await wire.ask(run(script))).toBe(`*2\r\n${listed}${listed}`);
  });

  test("a script's messages follow its commit, in order with those of its MULTI", async () => {
    using subscriber = dial(leader);
    using wire = dial(follower);
    await subscriber.ask("SUBSCRIBE events");
    const publish = (text: string) => `redis.call('publish', 'events', '${text}')`;
    await wire.ask(run(`${publish("never")} string.rep('x', 2e9)`));
    const script = run(`${publish("2")} redis.call('set', 'announced', 1)`);
    await wire.pipelined(["MULTI", "PUBLISH events 1", script, "PUBLISH events 3", "EXEC"]);
    for (const text of ["1", "2", "3"]) expect(await subscriber.reply()).toEndWith(bulk(text));
  });

  test("a follower sends a script again if the leader has evicted it", async () => {
    using wire = dial(follower);
    using atLeader = dial(leader);
    const script = "return 'evicted'";
    await wire.ask(run(script));
    // These fill the leader's cache. The follower keeps the script, because it is in use there.
    for (let round = 0; round < 10; round++) {
      await atLeader.pipelined(times(300, (index) => run(`return ${round}, ${index}`)));
      await wire.ask(["SCRIPT", "EXISTS", shaOf(script)]);
    }
    expect(await wire.ask(["EVALSHA", shaOf(script), "0"])).toBe(bulk("evicted"));
  });
});

test("a loaded script survives FLUSHALL, a failover and a restart of one node", async () => {
  const [first, second, third] = await nodes.group(() => ({
    DATA_DIR: directory(),
    FAILOVER_TIMEOUT: "2s",
  }));
  const sha = shaOf(INCREMENT);
  const succeeds = (node: GroupNode, line: string) => async () => {
    using wire = dial(node);
    return /^[:+]/.test(await wire.ask(line));
  };
  using wire = dial(first);
  expect(await wire.ask(["SCRIPT", "LOAD", INCREMENT])).toBe(bulk(sha));
  await waitUntil(succeeds(first, "FLUSHALL"), { what: "FLUSHALL" });
  first.kill("SIGKILL");
  await first.finished;
  const restarted = nodes.start(first.env);
  for (const node of [second, third, restarted]) {
    await waitUntil(succeeds(node, `EVALSHA ${sha} 1 n`), { what: "the script to run" });
  }
  using flushing = dial(second);
  using other = dial(restarted);
  expect(await flushing.ask("SCRIPT FLUSH")).toBe(OK);
  expect(await other.ask(`EVALSHA ${sha} 1 n`)).toStartWith("-NOSCRIPT ");
});

test("a node that has just started waits for the others to flush or find a script", async () => {
  const { leader, follower } = await nodes.pair();
  using wire = dial(leader);
  const sha = shaOf("return 1");
  let node = follower;
  for (const [line, reply] of [
    [`EVALSHA_RO ${sha} 0`, ":1\r\n"],
    ["SCRIPT FLUSH", OK],
  ] as const) {
    await wire.ask(["SCRIPT", "LOAD", "return 1"]);
    node.kill("SIGKILL");
    await node.finished;
    leader.kill("SIGSTOP");
    node = nodes.start(follower.env);
    const connect = async () => {
      const early = dial(node);
      return (await early.ask("PING")) === "+PONG\r\n" ? early : undefined;
    };
    using early = await waitUntil(connect, { what: "the Redis port" });
    await early.send(`${line}\r\n`);
    leader.kill("SIGCONT");
    expect(await early.reply()).toBe(reply);
  }
  expect(await wire.ask(`SCRIPT EXISTS ${sha}`)).toBe("*1\r\n:0\r\n");
});

test("the token's role and prefix apply to each command of a script", async () => {
  const { credentials } = nodes;
  const { follower } = await nodes.pair(credentials.env);
  using wire = dial(follower, { ca: credentials.authority.cert });
  const call = (...words: string[]) =>
    wire.ask(["EVAL", "return redis.call(unpack(ARGV))", "0", ...words]);
  await wire.ask(`AUTH ${credentials.tokens.admin}`);
  await wire.ask("SET secret 1");
  await wire.ask(`AUTH ${credentials.tokens.app}`);
  expect(await call("SET", "app/a", "1")).toBe(OK);
  expect(await call("KEYS", "*")).toBe(`*1\r\n${bulk("app/a")}`);
  const beyond = [
    "GET secret",
    "RENAME app/a other",
    "COPY secret app/b",
    "KEYS s*",
    "PUBLISH all x",
  ];
  for (const line of beyond) expect(await call(...line.split(" "))).toStartWith("-NOPERM ");
  expect(await wire.ask(run("return 1", "secret"))).toStartWith("-NOPERM ");
  await wire.ask(`AUTH ${credentials.tokens.read}`);
  expect(await call("GET", "secret")).toBe(bulk("1"));
  expect(await call("DEL", "secret")).toStartWith("-NOPERM ");
});

test("in a cluster, a script uses the keys of one partition, at any worker", async () => {
  const { workers } = await nodes.cluster(directory(), {});
  using loading = dial(workers[0]);
  const script = "for _, key in ipairs(ARGV) do redis.call('incr', key) end return #ARGV";
  await loading.ask(["SCRIPT", "LOAD", script]);
  const keys = times(12, (index) => `spread${index}`);
  for (const worker of workers) {
    using wire = dial(worker);
    const lines = keys.map((key) => `EVALSHA ${shaOf(script)} 0 {${key}}a {${key}}b`);
    expect(await wire.pipelined(lines)).toEqual(keys.map(() => ":2\r\n"));
  }
  expect(await loading.ask("MGET {spread3}a {spread7}b")).toBe(`*2\r\n${bulk("3")}${bulk("3")}`);
  expect(await loading.ask(run("return redis.call('set', KEYS[1], 1)", ...keys))).toStartWith(
    "-CROSSSLOT ",
  );
  expect(await loading.ask("GET spread0")).toBe(NIL);
  expect(await loading.ask(["EVALSHA", shaOf(script), "0", ...keys])).toStartWith("-CROSSSLOT ");
  expect(await loading.ask(run("return redis.call('keys', '*')"))).toContain("can't list the keys");
});
