/** Lua errors as Redis 7.4 reports them: a table `{err, source, line}` that becomes a reply. */
import { DEBUG, SCRATCH, TYPE } from "./abi.ts";
import type { Machine } from "./machine.ts";
import type { LuaTables } from "./tables.ts";
import { scriptErrorReply, untilZero } from "./to-resp.ts";

/**
 * The message handler, in Lua because `tostring` and the assignments can run metamethods. The chunk
 * gets `locate` as its argument.
 */
export const HANDLER = `
local locate = ...
return function(failure)
  local source, line = locate()
  if type(failure) ~= "table" then failure = {err = "ERR " .. tostring(failure)} end
  if source then failure.source, failure.line = source, line end
  return failure
end`;

/** The stack level of the function that failed: 0 is `locate`, and 1 the handler. */
const FAILED_LEVEL = 2;

/** Pushes the source and line of the function that failed, or of its caller if it is in C. */
export function locate(machine: Machine, thread: number): number {
  const { api } = machine;
  const record = SCRATCH + 8;
  const wanted = SCRATCH;
  machine.write(wanted, "Sl\0");
  for (let level = FAILED_LEVEL; api.lua_getstack(thread, level, record) !== 0; level++) {
    api.lua_getinfo(thread, wanted, record);
    if (level === FAILED_LEVEL && machine.cString(machine.int(record + DEBUG.what)) === "C")
      continue;
    const line = machine.int(record + DEBUG.line);
    machine.pushString(thread, machine.cString(machine.int(record + DEBUG.source)));
    api.lua_pushnumber(thread, line);
    return 2;
  }
  return 0;
}

/**
 * Redis's version of `pcall`. If the error is a table, the script gets only its message, as it did
 * before Redis 7.0.
 */
export function protectedCall(machine: Machine, tables: LuaTables, thread: number): number {
  const { api } = machine;
  api.luaL_checkany(thread, 1);
  const failed = api.lua_pcall(thread, machine.count(thread) - 1, 0) !== 0;
  if (failed && api.lua_type(thread, -1) === TYPE.table) {
    const message = tables.field(machine.int(machine.cell(thread, -1)), "err", TYPE.string);
    if (message !== 0) machine.copyValue(message, machine.cell(thread, -1));
  }
  api.lua_pushboolean(thread, failed ? 0 : 1);
  api.lua_insert(thread, 1);
  return machine.count(thread);
}

/** The `__index` of the globals. */
export function missingGlobal(machine: Machine, thread: number): number {
  const name = machine.api.lua_tolstring(thread, 2, 0);
  if (name === 0) {
    return machine.raise(
      thread,
      "Second argument to luaProtectedTableError must be a string or number",
    );
  }
  const message = "Script attempted to access nonexistent global variable";
  return machine.raise(thread, `${message} '${machine.cString(name)}'`);
}

/**
 * Returns the reply for the error on top of the main stack. With `sha`, the reply names the script
 * and line.
 */
export function failureReply(machine: Machine, tables: LuaTables, sha = ""): string {
  const cell = machine.cell(machine.main, -1);
  if (machine.typeAt(cell) !== TYPE.table) {
    // The error is not a table, so the message handler has failed too.
    const text =
      machine.typeAt(cell) === TYPE.string ? machine.stringAt(cell) : "execution failure";
    return scriptErrorReply(`ERR Error running script f_${sha}, ${text.slice(0, 100)}`);
  }
  const table = machine.int(cell);
  const field = (name: "err" | "source" | "line"): string | undefined => {
    const string = tables.field(table, name, TYPE.string);
    if (string !== 0) return untilZero(machine.stringAt(string));
    const number = tables.field(table, name, TYPE.number);
    return number === 0 ? undefined : luaText(machine, number);
  };
  const message = field("err") ?? "ERR unknown error";
  const [source, line] = [field("source"), field("line")];
  if (sha === "" || source === undefined || line === undefined) return scriptErrorReply(message);
  return scriptErrorReply(`${message} script: ${sha}, on ${source}:${line}.`);
}

/** Returns `tostring` of the number in a cell. */
function luaText(machine: Machine, cell: number): string {
  const { api, main } = machine;
  api.lua_pushnil(main);
  machine.copyValue(cell, machine.cell(main, -1));
  const text = machine.cString(api.lua_tolstring(main, -1, 0));
  api.lua_settop(main, -2);
  return text;
}
