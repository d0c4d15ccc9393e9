/** FUNCTION and FCALL on real nodes. */
import { beforeAll, describe, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { FUNCTION_LINES, libraryOf, load } from "./function-corpus.ts";
import { dial, hasRedis, redisNodes } from "./nodes.ts";
import { bulk, type Line, OK, times, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const NOT_FOUND = "-ERR Function not found\r\n";

/** Loads two libraries with the same function at once, and returns the name of the winner. */
async function race(one: GroupNode, other: GroupNode): Promise<string> {
  const loadAt = async (node: GroupNode, name: string) => {
    using wire = dial(node);
    return await wire.ask(load(libraryOf(name, { winner: `return '${name}'` })));
  };
  const replies = await Promise.all([loadAt(one, "one"), loadAt(other, "other")]);
  const [name = "", refusal] = replies.toSorted();
  expect([name[0], refusal]).toEqual(["$", "-ERR Function winner already exists\r\n"]);
  return name;
}

describe("in a group", () => {
  let leader: GroupNode;
  let follower: GroupNode;

  nodes.endWith("this block");
  beforeAll(async () => {
    ({ leader, follower } = await nodes.pair({ SCRIPT_MEMORY: "16MiB" }));
  });

  test.if(hasRedis()).each([2, 3])("replies are those of Redis, in RESP%d", async (protocol) => {
    using ours = dial(protocol === 2 ? leader : follower);
    using theirs = new Wire(await nodes.reference());
    const play = async (wire: Wire) => {
      await wire.ask(`HELLO ${protocol}`);
      const replies = await wire.oneByOne(FUNCTION_LINES);
      return replies.map((reply, at) => JSON.stringify([FUNCTION_LINES[at], reply]));
    };
    expect(await play(ours)).toEqual(await play(theirs));
  });

  test.each([
    ["loops", "while true do end", "SCRIPT_TIMEOUT"],
    ["exhausts memory", "local s = 'x' while true do s = s .. s end", "SCRIPT_MEMORY"],
    ["has a long name", "redis.register_function(('f'):rep(300), function() end)", "shorten it"],
    [
      "is too large",
      "redis.register_function{function_name='f', callback=function() end, " +
        "description=('\\1'):rep(1500000)}",
      /8 MiB|SCRIPT_MEMORY/,
    ],
  ])("a library that %s leaves the one that it would replace", async (_, code, advice) => {
    using wire = dial(follower);
    await wire.ask(load(libraryOf("kept", { kept: "return 1" }), "REPLACE"));
    expect(await wire.ask(load(`#!lua name=kept\n${code}`, "REPLACE"))).toMatch(advice);
    expect(await wire.ask("FCALL kept 0")).toBe(":1\r\n");
  });

  test("a function that exceeds its budget applies nothing", async () => {
    using wire = dial(follower);
    await wire.ask(load(libraryOf("spin", { spin: "redis.call('set','s',1) while 1 do end" })));
    expect(await wire.ask("FCALL spin 0")).toContain("SCRIPT_TIMEOUT");
    expect(await wire.ask("EXISTS s")).toBe(":0\r\n");
  });

  test("a library's variable never holds a value from a discarded run", async () => {
    // The key is not declared, so a run is discarded whenever its last write is uncommitted.
    const count = `local now = redis.call('incr', 'n')
      local isRepeat = state and state >= now
      state = now
      return isRepeat and 'repeat' or now`;
    using first = dial(leader);
    await first.ask(load(libraryOf("counter", { count })));
    const clients = times(8, async (client) => {
      using wire = dial(client % 2 === 0 ? leader : follower);
      return await wire.oneByOne(times(20, () => "FCALL count 0"));
    });
    const replies = (await Promise.all(clients)).flat();
    expect(replies.sort()).toEqual(times(160, (at) => `:${at + 1}\r\n`).sort());
  });

  test("of two libraries with the same function, one is loaded", async () => {
    const winner = await race(leader, follower);
    using wire = dial(follower);
    expect(await wire.ask("FCALL winner 0")).toBe(winner);
  });

  test("many libraries outlast FLUSHALL, SCRIPT FLUSH and a change of the leader", async () => {
    const numbers = times(byTier({ all: 50, long: 1_000 }), (at) => at);
    using wire = dial(follower);
    const loads = numbers.map((at) => load(libraryOf(`l${at}`, { [`f${at}`]: `return ${at}` })));
    await wire.oneByOne([...loads, "FLUSHALL", "SCRIPT FLUSH"]);
    expect(await wire.oneByOne(["DBSIZE", "KEYS *"])).toEqual([":0\r\n", "*0\r\n"]);
    expect((await nodes.ask(follower, "POST /admin/promote")).status).toBe(200);
    const replies = await wire.pipelined(numbers.map((at) => `FCALL f${at} 0`));
    expect(replies).toEqual(numbers.map((at) => `:${at}\r\n`));
    expect(await wire.oneByOne(["FUNCTION FLUSH", "FCALL f1 0"])).toEqual([OK, NOT_FOUND]);
  });
});

describe("at a single node", () => {
  nodes.endWith("each test");

  test("a library outlasts eviction, a FLUSHALL in MULTI and a crash", async () => {
    const node = await nodes.alone({
      MAX_MEMORY: "128MiB",
      EVICTION: "lru",
      DATA_DIR: directory(),
    });
    using wire = dial(node);
    const fill = "return redis.call('set', keys[1], ('x'):rep(500000))";
    await wire.ask(load(libraryOf("cache", { fill })));
    for (let key = 0; !/evicted_keys:\d\d/.test(await wire.ask("INFO stats")); key++) {
      expect(await wire.ask(`FCALL fill 1 page${key}`)).toBe(OK);
    }
    await wire.oneByOne(["MULTI", "FLUSHALL", "EXEC"]);
    await node.stop("SIGKILL");
    using again = dial(await nodes.alone(node.env));
    expect(await again.oneByOne(["DBSIZE", "FCALL fill 1 page"])).toEqual([":0\r\n", OK]);
  });

  test("only a writer without a prefix changes libraries, and prefixes share nothing", async () => {
    const { tokens, env, authority } = nodes.credentials;
    const node = await nodes.alone(env);
    const as = async (holder: keyof typeof tokens, ...lines: Line[]) => {
      using wire = dial(node, { ca: authority.cert });
      return (await wire.oneByOne([`AUTH ${tokens[holder]}`, ...lines])).slice(1);
    };
    const swap = "local old = state state = args[1] return old";
    const library = libraryOf("shared", { swap, put: "return redis.call('set', args[1], 1)" });
    const refused = expect.stringMatching(/^-NOPERM/);
    await as("write", load(library), "FCALL swap 0 secret");
    for (const holder of ["read", "app"] as const) {
      const lines = [load(library, "REPLACE"), "FUNCTION DELETE shared", "FUNCTION FLUSH"];
      expect(await as(holder, ...lines, "FCALL put 0 other")).toEqual(times(4, () => refused));
    }
    expect(await as("app", "FCALL swap 0 own", "FCALL put 0 app/a")).toEqual(["$-1\r\n", OK]);
    expect(await as("write", "FCALL swap 0")).toEqual([bulk("secret")]);
  });
});

describe("in a cluster", () => {
  const ENV = { REPLICAS: "1", WRITE_QUORUM: "1", PARTITIONS: "8", HEARTBEAT_TIMEOUT: "5m" };
  let cluster: Awaited<ReturnType<typeof nodes.cluster>>;

  nodes.endWith("this block");
  beforeAll(async () => {
    const ofWorker = () => ({ DATA_DIR: directory() });
    cluster = await nodes.cluster(directory(), { ...ENV, REPLICATION_TIMEOUT: "6s" }, ofWorker);
  });

  /** The distinct replies of all partitions. */
  const everywhere = async (wire: Wire, name: string) => [
    ...new Set(await wire.oneByOne(times(40, (key) => `FCALL ${name} 1 key${key}`))),
  ];

  test("every partition gets the same one of two libraries with the same function", async () => {
    const winner = await race(cluster.workers[0], cluster.workers[1]);
    using wire = dial(cluster.workers[0]);
    expect(await everywhere(wire, "winner")).toEqual([winner]);
  });

  test("a function without declared keys finds its partition, and MULTI can't load", async () => {
    using wire = dial(cluster.workers[0]);
    await wire.ask(load(libraryOf("bump", { bump: "return redis.call('incr', args[1])" })));
    const replies = await wire.oneByOne(times(10, (key) => `FCALL bump 0 key${key}`));
    expect(replies).toEqual(times(10, () => ":1\r\n"));
    expect((await wire.oneByOne(["MULTI", "FUNCTION FLUSH"]))[1]).toContain("outside MULTI");
  });

  test("changes that a partition has missed are completed by repeating them", async () => {
    const { partitions } = (await nodes.ask(cluster.controller, "GET /status")).body;
    const primaries: GroupNode[] = partitions.map(({ primary }: { primary: string }) =>
      cluster.workers.find(({ id }) => id === primary),
    );
    const [first, down] = [...new Set(primaries)] as [GroupNode, GroupNode];
    using wire = dial(first);
    using other = dial(first);
    await wire.ask(load(libraryOf("old", { old: "return 1" })));
    await down.stop("SIGKILL");
    const lines = [load(libraryOf("late", { late: "return 2" })), "FUNCTION DELETE old"] as const;
    for (const reply of await Promise.all([wire.ask(lines[0]), other.ask(lines[1])])) {
      expect(reply).toMatch(/^-INDETERMINATE .* repeat the command/);
    }
    await nodes.ready(nodes.start(down.env));
    await waitUntil(async () => (await wire.ask("DBSIZE")).startsWith(":"));
    expect((await everywhere(wire, "late")).sort()).toEqual([NOT_FOUND, ":2\r\n"]);
    expect(await wire.oneByOne(lines)).toEqual([bulk("late"), OK]);
    expect(await everywhere(wire, "late")).toEqual([":2\r\n"]);
    expect(await everywhere(wire, "old")).toEqual([NOT_FOUND]);
    const errors = ["-ERR Library 'late' already exists\r\n", "-ERR Library not found\r\n"];
    expect(await wire.oneByOne(lines)).toEqual(errors);
  });
});
