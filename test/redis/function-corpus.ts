/** Commands on function libraries, whose replies are compared with those of Redis. */
import type { Line } from "./wire.ts";

/** The functions have `keys` and `args`, and share the variable `state`. */
export function libraryOf(name: string, bodies: Readonly<Record<string, string>>): string {
  const functions = Object.entries(bodies).map(
    ([each, body]) => `redis.register_function('${each}', function(keys, args) ${body} end)`,
  );
  return [`#!lua name=${name}`, "local state", ...functions].join("\n");
}

export function load(source: string, ...options: string[]): string[] {
  return ["FUNCTION", "LOAD", ...options, source];
}

const F = "function() return 1 end";
const register = (args: string) => `redis.register_function(${args})`;
const named = (more: string) => register(`{function_name='f', callback=${F}, ${more}}`);

const FIRST_LINES = [
  ...["", "#!lua", "#!js name=a", "#!LUA NAME=a", "#!lua name=a name=b", "#!lua name=a x=1"],
  ...["#!lua name=a-b", "#!lua name=", '#!lua name="a"', "#! name=a", "#!lua  name=a \r"],
];

const CODES = [
  ...["", "return (", "redis.call('ping')", "x = 1", "redis.x = 1", "local x = math.random()"],
  ...["local x = nil + 1", "error('x')", "local g = _G", "redis.setresp(3)"],
  ...["", "'f'", "'f', 1", `{}, ${F}`, `'f', ${F}, 1`, `'a b', ${F}`, `7, ${F}`].map(register),
  ...["{}", "{function_name='f'}", "{function_name={}}", "{callback=1}"].map(register),
  ...["x=1", "description={}", "description='\\255\\0\"'", "flags=1", "flags={'x'}"].map(named),
  ...["flags={}", "flags={{}}", "FLAGS={'allow-oom', 'No-Writes', 'allow-stale'}"].map(named),
  named("") + named(""),
  `redis.log(redis.LOG_DEBUG, redis.REDIS_VERSION) ${named("")}`,
  register(`{function_name='f', flags={'no-writes'}, callback=function(keys)
    return redis.call('set', keys[1], 1) end}`),
];

const BODIES = [
  ...["return {keys, args}", "return KEYS", "return ARGV", "x = 1", "error('x')", "return"],
  ...["return redis.call('incr', keys[1])", "return redis.call('lpop', keys[1])", "return 1, 2"],
  ...["redis.register_function('g', 1)", "return cjson.encode(args)", "return nil + 1"],
  ...["return redis.call('fcall', 'f', 0)", "return redis.call('function', 'flush')"],
  ...["redis.setresp(3) return redis.call('hgetall', 'h')", "return redis.error_reply('MY x')"],
  "state = (state or 0) + 1 return state",
];

const tried = (source: string): Line[] => [
  load(source),
  ...["FUNCTION LIST WITHCODE", "FCALL f 1 k a", "FCALL_RO f 1 k", "FCALL F 1 k", "FUNCTION FLUSH"],
];
const ONE = libraryOf("One", { first: "return 1" });

export const FUNCTION_LINES: readonly Line[] = [
  ...["FUNCTION FLUSH", "FLUSHALL", "EVAL return(1) 1 key argument", load("#!lua name=a")],
  ...FIRST_LINES.flatMap((line) => tried(`${line}\n${named("")}`)),
  ...CODES.flatMap((code) => tried(`#!lua name=a\n${code}`)),
  ...BODIES.flatMap((f) => tried(libraryOf("a", { f }))),
  ...[load(ONE), load(ONE), load(ONE, "REPLACE"), load(ONE, "x"), ["EVAL", ONE, "0"]],
  ...[load(libraryOf("two", { FIRST: "" })), load("#!lua name=One\n("), "FUNCTION STATS"],
  ...["x", "-1", "2 a", "01", "0"].map((count) => `FCALL first ${count}`),
  ...["LIBRARYNAME o*", "LIBRARYNAME x", "LIBRARYNAME", "x"].map((it) => `FUNCTION LIST ${it}`),
  ...["KILL", "FLUSH x", "FLUSH SYNC x", "DELETE one", "DELETE"].map((it) => `FUNCTION ${it}`),
  ...["MULTI", load(libraryOf("One", { second: "return 2" }), "REPLACE"), "FCALL first 0"],
  ...["FCALL second 0", load("x"), "FUNCTION LIST WITHCODE", "FUNCTION STATS"],
  ...["FUNCTION LIST x", "FUNCTION DELETE One", "FCALL second 0", "FUNCTION LIST", "EXEC"],
  ...["FUNCTION DELETE One", "FUNCTION FLUSH ASYNC", "FUNCTION STATS"],
];
