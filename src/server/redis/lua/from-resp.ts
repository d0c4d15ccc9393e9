/** Converts the reply of a command to a Lua value, by Redis's rules. */
import { invariant } from "#base/invariant.ts";
import type { Machine } from "./machine.ts";
import { BudgetExceeded } from "./run.ts";

/** The stack cells that one level of a reply needs. */
const CELLS = 5;

/** Pushes the RESP value that starts at `start`, and returns the position after it. */
export function pushReply(machine: Machine, thread: number, reply: string, start = 0): number {
  const { api } = machine;
  const end = reply.indexOf("\r", start);
  const next = end + 2;
  const kind = reply[start];
  switch (kind) {
    case ":":
      api.lua_pushnumber(thread, integerIn(reply, start + 1, end));
      return next;
    case "$": {
      const length = integerIn(reply, start + 1, end);
      if (length < 0) break;
      machine.pushString(thread, reply, next, next + length);
      return next + length + 2;
    }
    case "*":
    case "%":
    case "~":
      if (reply[start + 1] === "-") break;
      return pushAggregate(machine, thread, reply, start);
    case "+":
    case "(":
      api.lua_createtable(thread, 0, 1);
      machine.pushString(thread, kind === "+" ? "ok" : "big_number");
      machine.pushString(thread, reply, start + 1, end);
      api.lua_rawset(thread, -3);
      return next;
    case "-":
      pushError(machine, thread, withErrorCode(reply.slice(start + 1, end)));
      api.lua_pushboolean(thread, 1);
      machine.setField(thread, "ignore_error_stats_update");
      return next;
    case "_":
      api.lua_pushnil(thread);
      return next;
    case "#":
      api.lua_pushboolean(thread, reply[start + 1] === "t" ? 1 : 0);
      return next;
    case ",":
      api.lua_createtable(thread, 0, 1);
      api.lua_pushnumber(thread, Number(reply.slice(start + 1, end).replace("inf", "Infinity")));
      machine.setField(thread, "double");
      return next;
    default: {
      invariant(kind === "=", "a command replies to a script in RESP");
      const length = integerIn(reply, start + 1, end);
      pushVerbatim(machine, thread, reply.slice(next, next + length));
      return next + length + 2;
    }
  }
  // The null string and the null array of RESP2.
  api.lua_pushboolean(thread, 0);
  return next;
}

/** Pushes `{err = message}`. */
export function pushError(machine: Machine, thread: number, message: string): void {
  machine.api.lua_createtable(thread, 0, 1);
  machine.pushString(thread, message);
  machine.setField(thread, "err");
}

/** Redis takes the first word of an error as its code, and gives a single word the code ERR. */
export function withErrorCode(message: string): string {
  const space = message.indexOf(" ");
  const code = space < 0 ? "ERR " : message.slice(0, space + 1);
  return code + trimLineBreaks(message.slice(space + 1));
}

/** Removes line breaks at both ends, in linear time. */
export function trimLineBreaks(text: string): string {
  let [start, end] = [0, text.length];
  while (text[start] === "\r" || text[start] === "\n") start++;
  while (end > start && (text[end - 1] === "\r" || text[end - 1] === "\n")) end--;
  return text.slice(start, end);
}

function pushAggregate(machine: Machine, thread: number, reply: string, start: number): number {
  const { api } = machine;
  const end = reply.indexOf("\r", start);
  const count = integerIn(reply, start + 1, end);
  let at = end + 2;
  if (api.lua_checkstack(thread, CELLS) === 0) throw new BudgetExceeded("memory");
  if (reply[start] === "*") {
    api.lua_createtable(thread, count, 0);
    for (let i = 1; i <= count; i++) {
      at = pushReply(machine, thread, reply, at);
      api.lua_rawseti(thread, -2, i);
    }
    return at;
  }
  const isMap = reply[start] === "%";
  api.lua_createtable(thread, 0, 1);
  // Not sized in advance, because that would change the order of `pairs` from Redis's.
  api.lua_createtable(thread, 0, 0);
  for (let i = 0; i < count; i++) {
    at = pushReply(machine, thread, reply, at);
    if (isMap) at = pushReply(machine, thread, reply, at);
    else api.lua_pushboolean(thread, 1);
    api.lua_rawset(thread, -3);
  }
  machine.setField(thread, isMap ? "map" : "set");
  return at;
}

/** The payload is a format of three letters, a colon and the text. */
function pushVerbatim(machine: Machine, thread: number, payload: string): void {
  if (machine.api.lua_checkstack(thread, CELLS) === 0) throw new BudgetExceeded("memory");
  machine.api.lua_createtable(thread, 0, 1);
  machine.api.lua_createtable(thread, 0, 2);
  machine.pushString(thread, payload, 4);
  machine.setField(thread, "string");
  machine.pushString(thread, payload, 0, 3);
  machine.setField(thread, "format");
  machine.setField(thread, "verbatim_string");
}

function integerIn(text: string, start: number, end: number): number {
  // Beyond 15 digits, the loop would round more than once.
  if (end - start > 15) return Number(text.slice(start, end));
  const negative = text[start] === "-";
  let value = 0;
  for (let i = negative ? start + 1 : start; i < end; i++) {
    value = value * 10 + text.charCodeAt(i) - 48;
  }
  return negative ? -value : value;
}
