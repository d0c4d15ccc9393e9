/** Replacements for functions of Lua's standard library. */
import { STRING, TYPE } from "./abi.ts";
import type { HostFunction, Machine } from "./machine.ts";
import { runningMs } from "./running-time.ts";

const MAX_UNSIGNED = 2n ** 64n - 1n;

/** Integers of up to this many decimal digits are exact. */
const EXACT_DIGITS = 15;

const TRANSCENDENTAL = [
  ...(["sin", "cos", "tan", "asin", "acos", "atan"] as const),
  ...(["sinh", "cosh", "tanh", "exp", "log", "log10"] as const),
];

/**
 * `tonumber`. The module's own keeps only 32 bits if a base is given, and emulates 128-bit floats
 * even for a small integer.
 */
export function toNumber(machine: Machine, thread: number): number {
  const { api } = machine;
  const count = machine.count(thread);
  const base = count < 2 ? 10 : api.luaL_optinteger(thread, 2, 10);
  if (base === 10) {
    const value = count === 0 ? undefined : smallInteger(machine, machine.cell(thread, 1));
    if (value === undefined) return api.luaB_tonumber(thread);
    api.lua_pushnumber(thread, value);
    return 1;
  }
  const text = machine.stringArgument(thread, 1);
  if (base < 2 || base > 36) return machine.raiseArgument(thread, 2, "base out of range");
  const value = unsignedInteger(text, base);
  if (value === undefined) api.lua_pushnil(thread);
  else api.lua_pushnumber(thread, Number(value));
  return 1;
}

/**
 * `string.rep`. Lua's own copies byte by byte, so a huge string would exceed the time budget before
 * it is refused for its size.
 */
export function repeat(machine: Machine, thread: number): number {
  const text = machine.stringArgument(thread, 1);
  const times = machine.api.luaL_checkinteger(thread, 2);
  const isEmpty = text === "" || times <= 0;
  if (!isEmpty) machine.checkSize(text.length * times);
  machine.pushString(thread, isEmpty ? "" : text.repeat(times));
  return 1;
}

/**
 * The functions of `math` whose last digit depends on the C library. The module has musl's, whereas
 * the runtime calls the system's, as Redis does.
 */
export function transcendentalFunctions({ api }: Machine): Record<string, HostFunction> {
  const returning = (thread: number, value: number): number => {
    api.lua_pushnumber(thread, value);
    return 1;
  };
  const functions: Record<string, HostFunction> = {
    atan2: (thread) => {
      // Redis checks the second argument first, which decides the error if both are wrong.
      const x = api.luaL_checknumber(thread, 2);
      return returning(thread, Math.atan2(api.luaL_checknumber(thread, 1), x));
    },
  };
  for (const name of TRANSCENDENTAL) {
    const f = Math[name];
    functions[name] = (thread) => returning(thread, f(api.luaL_checknumber(thread, 1)));
  }
  return functions;
}

/** `os.clock`: the CPU time in seconds. */
export function clock({ api }: Machine, thread: number): number {
  api.lua_pushnumber(thread, runningMs() / 1_000);
  return 1;
}

/** Returns the value of a string that has only a few digits. */
function smallInteger(machine: Machine, cell: number): number | undefined {
  if (machine.typeAt(cell) !== TYPE.string) return undefined;
  const string = machine.int(cell);
  const length = machine.int(string + STRING.length);
  if (length === 0 || length > EXACT_DIGITS) return undefined;
  let value = 0;
  for (let i = 0; i < length; i++) {
    const digit = machine.byte(string + STRING.bytes + i) - 48;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  return value;
}

/** C's `strtoul` with 64 bits, for a string that contains nothing else. */
function unsignedInteger(text: string, base: number): bigint | undefined {
  const [, sign, all] = /^[ \t-\r]*([+-]?)([0-9a-z]+)[ \t-\r]*(?:$|\0)/i.exec(text) ?? [];
  if (all === undefined) return undefined;
  const digits = base === 16 ? all.replace(/^0x(?=.)/i, "") : all;
  const letters = base > 10 ? `a-${(base - 1).toString(base)}` : "";
  if (new RegExp(`[^0-${Math.min(base - 1, 9)}${letters}]`, "i").test(digits)) return undefined;
  let value = 0n;
  for (const digit of digits.replace(/^0+/, "")) {
    value = value * BigInt(base) + BigInt(Number.parseInt(digit, base));
    if (value > MAX_UNSIGNED) return MAX_UNSIGNED;
  }
  return sign === "-" ? BigInt.asUintN(64, -value) : value;
}
