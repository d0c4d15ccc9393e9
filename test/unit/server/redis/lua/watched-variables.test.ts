/** The runtime notices every way in which a function can keep a value for later calls. */
import { expect, test } from "bun:test";
import { Lua } from "#server/redis/lua/lua.ts";
import { scriptOf } from "#server/redis/scripts/cache.ts";

const lua = new Lua({ memoryBytes: 2 ** 26 });
const host = { call: () => ":1\r\n", log() {} };

function changes(variables: string, body: string): boolean {
  const script = scriptOf(
    `${variables}\nredis.register_function('f', function(_, args) ${body} end)`,
  );
  let hasChanged = false;
  const changed = () => {
    hasChanged = true;
  };
  const called = { name: "f", owner: "", source: () => script.source, changed };
  const run = { script, called, keys: [], args: ["x"], protocol: 2, host } as const;
  expect(lua.run({ ...run, deadlineMs: Number.MAX_SAFE_INTEGER })).not.toStartWith("-");
  return hasChanged;
}

test.each([
  ["local v", "v = args[1]"],
  ["local v = 1", "v = 2"],
  ["local v = false", "v = true"],
  ["local v = 'a'", "v = args[1]"],
  ["local v = {}", "v.field = 1"],
  ["local v = {}", "table.insert(v, 1)"],
  ["local v = {1, 2}", "v[2] = 3"],
  ["local v = {2, 1}", "table.sort(v)"],
  ["local v = {a = 1, b = 2, c = 3}", "rawset(v, 'd', 4)"],
  ["local v = {a = 1}", "v.a = nil"],
  ["local v = {a = {{}}}", "v.a[1][1] = 1"],
  ["local v = {[{}] = 1}", "next(v).a = 1"],
  ["local v = {}", "setmetatable(v, {})"],
  ["local a, b, v = 1, 2 local t = {set = function(x) v = a + b end}", "t.set()"],
  ["local v = ('a b'):gmatch('%a')", "v()"],
  ["local v", "v = 1 pcall(error)"],
  ["local v = {} for i = 1, 10000 do v[i] = i end", "v[10000] = 0"],
])("with `%s`, `%s` is a change", (variables, body) => {
  expect(changes(variables, body)).toBe(true);
});

test.each([
  ["", "local t = {} t[1] = redis.call('incr', 'a') return t"],
  ["local v = {a = {1, 'b'}} v.v = v", "collectgarbage() return v.a"],
  ["local function f(n) return n > 0 and f(n - 1) end", "return f(3)"],
  ["local log = redis.log", "log(0, 'a')"],
  ["local v = 1", "local n = v local function add() n = n + 1 end add() return n"],
])("with `%s`, `%s` is none", (variables, body) => {
  expect(changes(variables, body)).toBe(false);
});
