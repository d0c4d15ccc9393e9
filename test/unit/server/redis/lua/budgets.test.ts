import { describe, expect, test } from "bun:test";
import { MAX_COMPILED_SCRIPTS, MAX_COMPILED_SOURCE_BYTES } from "#server/redis/lua/interpreter.ts";
import { Lua, MAX_IDLE_BYTES } from "#server/redis/lua/lua.ts";
import { BudgetExceeded } from "#server/redis/lua/run.ts";
import { runningMs } from "#server/redis/lua/running-time.ts";
import { FULL_SUITE } from "../../../../support/runner/tier.ts";
import { MIB, OK_HOST, run, scriptOf } from "./scripts.ts";

/** Returns the budget that stops the work, and checks that the runtime still works. */
function budgetThatStops(lua: Lua, work: () => unknown): string {
  try {
    work();
  } catch (error) {
    if (!(error instanceof BudgetExceeded)) throw error;
    expect(run(lua, "return {pcall(redis.call, 'PING')}")).toBe("*2\r\n:1\r\n+OK\r\n");
    return error.budget;
  }
  return "none";
}

describe("the time budget stops", () => {
  const lua = new Lua({ memoryBytes: 1024 * MIB });

  test.each([
    ["an endless loop", "while true do end"],
    ["a loop that catches errors", "while true do pcall(function() while true do end end) end"],
    ["an endless error handler", "xpcall(error, function() while true do end end)"],
    [
      "a loop in a coroutine",
      "coroutine.resume(coroutine.create(function() repeat until false end))",
    ],
    ["endless tail calls", "local function f() return f() end pcall(f)"],
    ["a loop of errors", "while true do pcall(error) end"],
    ["a loop of commands", "while true do redis.pcall('PING') end"],
    ["a pattern that backtracks", "pcall(string.find, ('a'):rep(500), ('a*'):rep(30) .. 'b')"],
    ["a slow search", "pcall(string.find, ('a'):rep(4e6), ('a'):rep(2e6) .. 'b', 1, true)"],
    [
      "a slow sort",
      "local s, t = ('a'):rep(1e6), {} for i = 1, 1e5 do t[i] = s end pcall(table.sort, t)",
    ],
    ["a loop of hashes", "local s = ('a'):rep(1e6) while true do redis.sha1hex(s) end"],
    ["an endless reader", "load(function() return ' ' end)"],
    [
      "an endless metamethod of an error",
      "error(setmetatable({}, {__newindex = function() repeat until false end}))",
    ],
  ])("%s", (_, source) => {
    const work = () => run(lua, source, { deadlineMs: runningMs() + 20 });
    expect(budgetThatStops(lua, work)).toBe("time");
  });

  test("a long compilation", () => {
    const script = scriptOf("a = a ".repeat(1_000_000));
    expect(budgetThatStops(lua, () => lua.compile(script, 0))).toBe("time");
  });

  test("the conversion of a long reply", () => {
    const source = "local t = {} for i = 1, 40 do t = {t, t} end return t";
    expect(budgetThatStops(lua, () => run(lua, source, { deadlineMs: 0 }))).toBe("time");
  });
});

test("time in which the thread does not run counts toward no budget", () => {
  const lua = new Lua({ memoryBytes: 4 * MIB });
  const call = () => {
    Bun.sleepSync(60);
    return "+OK\r\n";
  };
  const options = { deadlineMs: runningMs() + 50, host: { ...OK_HOST, call } };
  expect(run(lua, "for i = 1, 3 do redis.call('PING') end return 1", options)).toBe(":1\r\n");
});

describe("the memory budget stops", () => {
  const lua = new Lua({ memoryBytes: 4 * MIB });
  const shared = "local t = {} for i = 1, 40 do t = {t, t} end";
  const copies = "local s, t = ('x'):rep(1e6), {} for i = 1, 5000 do t[i] = s end";

  test.each([
    ["a string of gigabytes", "pcall(string.rep, 'xx', 2e9)"],
    ["a string that doubles", "local s = 'x' while true do pcall(function() s = s .. s end) end"],
    ["a table that grows", "pcall(function() local t = {} for i = 1, 1e9 do t[i] = {} end end)"],
    ["a huge concatenation", `${copies} pcall(table.concat, t)`],
    ["huge JSON", `${shared} pcall(cjson.encode, t)`],
    ["a huge MessagePack", `${copies} pcall(cmsgpack.pack, t)`],
    ["a huge struct", `${copies} pcall(struct.pack, ('s'):rep(5000), unpack(t))`],
    ["huge arguments of a command", `${copies} pcall(redis.call, unpack(t))`],
    ["a reply of shared tables", `${shared} return t`],
    ["a reply of shared strings", `${copies} return t`],
    ["recursion in a pattern", "pcall(string.find, ('a'):rep(6e5), ('a?'):rep(6e5))"],
    ["recursion in cjson", "cjson.decode_max_depth(1e9) pcall(cjson.decode, ('['):rep(1e6))"],
  ])("%s", (_, source) => {
    const outcome = budgetThatStops(lua, () => run(lua, source));
    expect(outcome).toBe("memory");
  });

  test("a huge reply of a command, and huge arguments of the script", () => {
    const value = "x".repeat(8 * MIB);
    const host = { ...OK_HOST, call: () => `$${value.length}\r\n${value}\r\n` };
    expect(budgetThatStops(lua, () => run(lua, "redis.pcall('GET')", { host }))).toBe("memory");
    expect(budgetThatStops(lua, () => run(lua, "return", { args: [value] }))).toBe("memory");
  });
});

describe("deep nesting is an error", () => {
  const lua = new Lua({ memoryBytes: 64 * MIB });
  const tooDeep = "-ERR reached lua stack limit\r\n";

  test.each([
    ["local t = {} t[1] = t return t", tooDeep],
    ["local t = {} t.map = {[t] = t} return t", tooDeep],
    ["local t = {} for i = 1, 1e5 do t = {t} end return t", tooDeep],
    ["local function f() return 1 + f() end f()", "stack overflow"],
    ["local function f() coroutine.wrap(f)() end f()", "C stack overflow"],
    ["cmsgpack.unpack(('\\145'):rep(1e6))", "stack overflow"],
    [`return ${"(".repeat(1000)}`, "chunk has too many syntax levels"],
  ])("%#", (source, message) => {
    const reply = run(lua, source);
    expect(reply).toStartWith("-ERR");
    expect(reply).toContain(message);
    expect(run(lua, "return 1")).toBe(":1\r\n");
  });
});

describe("memory", () => {
  test("garbage does not count, even if most of the budget is in use", () => {
    const lua = new Lua({ memoryBytes: 8 * MIB });
    const source = `
      local kept, s = {}, ('x'):rep(1e5)
      for i = 1, 55 do kept[i] = s .. i end
      for i = 1, 300 do local garbage = i .. s end
      return #kept`;
    for (let i = 0; i < 3; i++) expect(run(lua, source)).toBe(":55\r\n");
  });

  test("what earlier scripts left does not count", () => {
    const lua = new Lua({ memoryBytes: MIB });
    for (let i = 0; i < 40; i++) run(lua, `return #'${String(i).padEnd(100_000)}'`);
    run(lua, "collectgarbage('setpause', 1e6) collectgarbage() collectgarbage('stop')");
    const source = "local s = ('x'):rep(1e5) for i = 1, 200 do local garbage = i .. s end return 1";
    expect(run(lua, source)).toBe(":1\r\n");
  });

  test("nothing is loaded before the first script, and a grown interpreter is dropped", () => {
    const lua = new Lua({ memoryBytes: 64 * MIB });
    expect(lua.sizeBytes).toBe(0);
    run(lua, "return");
    expect(lua.sizeBytes).toBeWithin(1, 2 * MIB);
    run(lua, `local s = ('x'):rep(${MAX_IDLE_BYTES / 2})`);
    expect(lua.sizeBytes).toBe(0);
    run(lua, "return");
    lua.reset();
    expect(lua.sizeBytes).toBe(0);
  });

  test.if(FULL_SUITE).each([
    ["short", 0, 5 * MAX_COMPILED_SCRIPTS, 2.5 * MIB],
    ["long", 100_000, 200, 4 * MAX_COMPILED_SOURCE_BYTES],
  ])("many different %s scripts use bounded memory", (_, length, count, boundBytes) => {
    const lua = new Lua({ memoryBytes: 64 * MIB });
    const sourceOf = (i: number) => `return ${i}, '${String(i).padEnd(length)}'`;
    for (let i = 0; i < count; i++) {
      // An older script, which is cached or was just evicted, must keep its own function.
      for (const n of [i, i >> 1]) {
        if (run(lua, sourceOf(n)) !== `:${n}\r\n`) throw new Error(`Script ${n} was replaced.`);
      }
      if (lua.sizeBytes === 0) throw new Error("The interpreter outgrew its limit.");
    }
    expect(lua.sizeBytes).toBeLessThan(boundBytes);
  });
});
