import { describe, expect, test } from "bun:test";
import { Lua } from "#server/redis/lua/lua.ts";
import { shebangOf } from "#server/redis/lua/shebang.ts";
import { MIB, OK_HOST, run, scriptOf } from "./scripts.ts";

const NEVER = Number.POSITIVE_INFINITY;
const lua = new Lua({ memoryBytes: 64 * MIB });

describe("compiling", () => {
  test("a script is compiled once, until the runtime is reset", () => {
    const script = scriptOf("return 'compiled'");
    expect(lua.compile(script, NEVER)).toBeUndefined();
    const sameSha = { script: { sha: script.sha, source: "return 'again'" } };
    expect(run(lua, "", sameSha)).toBe("$8\r\ncompiled\r\n");
    lua.reset();
    expect(run(lua, "", sameSha)).toBe("$5\r\nagain\r\n");
  });

  test("compiling runs nothing, and reports syntax errors and invalid shebangs", () => {
    expect(lua.compile(scriptOf("while true do end"), NEVER)).toBeUndefined();
    expect(lua.compile(scriptOf("("), NEVER)).toStartWith("-ERR Error compiling script");
    expect(lua.compile(scriptOf("#!js\n"), NEVER)).toStartWith("-ERR Unexpected engine");
  });

  test("a shebang declares flags", () => {
    expect(shebangOf("return 1")).toBeUndefined();
    expect(shebangOf("#!lua\r\nreturn 1")).toEqual({ flags: [] });
    expect(shebangOf("#!lua flags=no-writes,allow-oom\n")).toEqual({
      flags: ["no-writes", "allow-oom"],
    });
  });
});

test("scripts and libraries have Valkey's name for the table, and its version", () => {
  const facts = "server.SERVER_NAME, server.VALKEY_VERSION, server.VALKEY_VERSION_NUM";
  expect(run(lua, `return table.concat({${facts}, tostring(server == redis)}, " ")`)).toContain(
    "valkey 7.2.5 459269 true",
  );
  expect(run(lua, "server.call = nil")).toContain("readonly table");
  const library = scriptOf(`#!lua name=a
    local facts = {${facts}, server.REDIS_VERSION, server.LOG_DEBUG}
    server.register_function("f" .. #facts, function() end)`);
  expect(lua.describe(library, OK_HOST, NEVER)).toEqual([{ name: "f5" }]);
});

describe("the host", () => {
  test("receives a new string that has the address of a collected one", () => {
    const seen: string[] = [];
    const host = { ...OK_HOST, call: (args: string[]) => `:${seen.push(...args)}\r\n` };
    // Freeing a single string would overwrite its flag, but adjacent ones are merged.
    const source = `for i = 1000, 2999 do
      redis.call('key:' .. i) if i % 200 == 0 then collectgarbage() end end`;
    run(lua, source, { host });
    expect(seen).toEqual(Array.from({ length: 2_000 }, (_, i) => `key:${1_000 + i}`));
  });

  test("receives commands with the script's protocol, and log messages", () => {
    const seen: unknown[] = [];
    const host = {
      call: (...args: unknown[]) => `:${seen.push(args)}\r\n`,
      log: (...args: unknown[]) => seen.push(args),
    };
    const source = `
      redis.call('a', 1) redis.setresp(3) redis.log(redis.LOG_NOTICE, 'b', {}, 2)
      return redis.pcall('c', '\\255')`;
    expect(run(lua, source, { host })).toBe(":3\r\n");
    expect(seen).toEqual([
      [["a", "1"], 2],
      [2, "b 2"],
      [["c", "\xff"], 3],
    ]);
  });

  test.each([
    ["redis.pcall('GET')", "kept"],
    ["table.sort({1, 2}, function() redis.call('GET') end)", "kept"],
    ["pcall(redis.call, 'GET')", "dropped"],
    ["xpcall(function() redis.call('GET') end, function() redis.call('GET') end)", "dropped"],
    ["coroutine.resume(coroutine.create(function() redis.call('GET') end))", "dropped"],
    ["load(function() redis.call('GET') end)", "dropped"],
  ])("aborts %s by throwing, and the interpreter is %s", (statement, interpreter) => {
    // The runtime has its own meaning for this class.
    const error = new RangeError("abort");
    let calls = 0;
    const call = () => {
      calls++;
      throw error;
    };
    const source = `pcall(error) for i = 1, 2 do ${statement} end return 1`;
    let thrown: unknown;
    try {
      run(lua, source, { host: { ...OK_HOST, call } });
    } catch (caught) {
      thrown = caught;
    }
    expect(thrown).toBe(error);
    expect(calls).toBe(1);
    expect(lua.sizeBytes === 0 ? "dropped" : "kept").toBe(interpreter);
    expect(run(lua, source)).toBe(":1\r\n");
  });

  test("can return large replies, while the memory grows", () => {
    lua.reset();
    const value = `$50000\r\n${"\xfe".repeat(50_000)}\r\n`;
    const reply = `*20100\r\n${value.repeat(100)}${":-7\r\n".repeat(20_000)}`;
    const host = { ...OK_HOST, call: () => reply };
    expect(run(lua, "return redis.call('GET')", { host }) === reply).toBe(true);
  });
});

describe("a script leaves nothing for later scripts", () => {
  test.each([
    ["KEYS[1] = 1 ARGV.x = 1", "return {#KEYS, type(ARGV.x)}"],
    ["setmetatable(KEYS, {__index = function() return 1 end})", "return KEYS[1]"],
    ["redis.setresp(3)", "return false"],
    ["cjson.encode_number_precision(2)", "return cjson.encode(1234)"],
    ["cjson.encode_sparse_array(true, 1, 1)", "return {cjson.encode_sparse_array()}"],
    ["cjson.encode_keep_buffer(false)", "return {cjson.encode_keep_buffer(), cjson.encode{1}}"],
    ["cjson.decode_max_depth(1) error()", "return cjson.decode('[[1]]')"],
    ["collectgarbage('setpause', 1000)", "return collectgarbage('setpause', 200)"],
  ])("%s", (change, observe) => {
    lua.reset();
    const before = run(lua, observe);
    run(lua, change);
    expect(run(lua, observe)).toBe(before);
  });

  test("neither a seed nor a new interpreter makes random numbers repeat", () => {
    const draws = Array.from({ length: 4 }, () => {
      lua.reset();
      run(lua, "math.randomseed(1)");
      return run(lua, "return {math.random(1e9), math.random(1e9)}");
    });
    expect(new Set(draws).size).toBe(draws.length);
  });

  test("every table that scripts share is read-only", () => {
    const source = `
      local seen, writable, count = {[KEYS] = true, [ARGV] = true}, {}, 0
      local function visit(name, value)
        if type(getmetatable(value)) == 'table' and not seen[getmetatable(value)] then
          visit(name .. ' metatable', getmetatable(value))
        end
        if type(value) ~= 'table' or seen[value] then return end
        seen[value], count = true, count + 1
        if pcall(rawset, value, 'x', 1) then writable[#writable + 1] = name end
        for key, inner in pairs(value) do visit(name .. '.' .. key, inner) end
      end
      visit('_G', _G)
      return {count, writable}`;
    expect(run(lua, source)).toBe("*2\r\n:13\r\n*0\r\n");
  });
});

describe("an unusual error is one line", () => {
  test.each([
    ["error({})", "-ERR unknown error script: "],
    ["error({err = 'a\\r\\n+OK'})", "-a  +OK script: "],
    ["error(redis)", "-ERR err_handler_def:6: Attempt to modify a readonly table"],
    ["pcall()", "-ERR user_script:1: bad argument #1 to 'pcall' (value expected)"],
  ])("%s", (source, start) => {
    const reply = run(lua, source);
    expect(reply).toStartWith(start);
    expect(reply).toMatch(/^[^\r\n]+\r\n$/);
  });
});
