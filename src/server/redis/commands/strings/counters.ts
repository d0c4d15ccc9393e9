/** Commands that increment or decrement a number. */
import { looksDecimal } from "#base/numbers/long-double.ts";
import { bytesOf } from "#core/entries/formats/value.ts";
import { WRONG_TYPE } from "../../resp/errors.ts";
import { fail, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Plan } from "../../session/client.ts";
import type { Found } from "../../session/keyspace.ts";
import { NO_INTEGER, toInteger } from "../toolkit/arguments.ts";
import { inGroup, planWrite, valueOrNil } from "../toolkit/shapes.ts";

const LOWEST = String(-(2n ** 63n));
export const OVERFLOW = "ERR increment or decrement would overflow";
export const NO_FLOAT = "ERR value is not a valid float";
export const INFINITE = "ERR increment would produce NaN or Infinity";

export const COUNTERS = inGroup("string", {
  incr: {
    summary: "Adds 1 to a counter.",
    syntax: "key",
    since: "1.0.0",
    fast: true,
    ...planWrite(2, (key) => increment(key, "1")),
  },
  decr: {
    summary: "Subtracts 1 from a counter.",
    syntax: "key",
    since: "1.0.0",
    fast: true,
    ...planWrite(2, (key) => increment(key, "-1")),
  },
  incrby: {
    summary: "Adds an integer to a counter.",
    syntax: "key increment",
    since: "1.0.0",
    fast: true,
    ...planWrite(3, (key, [, , by]) => increment(key, checked(by))),
  },
  decrby: {
    summary: "Subtracts an integer from a counter.",
    syntax: "key decrement",
    since: "1.0.0",
    fast: true,
    ...planWrite(3, (key, [, , by]) => {
      if (by === LOWEST) fail("decrement would overflow");
      return increment(key, negated(checked(by)));
    }),
  },
  incrbyfloat: {
    summary: "Adds a decimal number to a value.",
    syntax: "key amount",
    since: "2.6.0",
    fast: true,
    ...planWrite(3, (key, [, , by = ""]) => addDecimal(key, by)),
  },
});

/** Validates a 64-bit integer and returns its text, because a number could not hold it exactly. */
function checked(arg = ""): string {
  toInteger(arg);
  return arg;
}

function negated(digits: string): string {
  return digits.startsWith("-") ? digits.slice(1) : digits === "0" ? digits : `-${digits}`;
}

function increment(key: string, by: string): Plan {
  return { operations: [{ do: "increment", key, by }], reply: total };
}

function total([found = {}]: readonly Found[]): Reply {
  if (found.failed === "wrong type") throw new ReplyError(WRONG_TYPE);
  if (found.failed) throw new ReplyError(found.failed === "overflow" ? OVERFLOW : NO_INTEGER);
  return `:${bytesOf(found)}\r\n`;
}

function addDecimal(key: string, by: string): Plan {
  if (!looksDecimal(by)) throw new ReplyError(/^[+-]?inf(inity)?$/i.test(by) ? INFINITE : NO_FLOAT);
  return {
    operations: [{ do: "addDecimal", key, by }],
    reply([found = {}], session) {
      if (found.failed === "wrong type") throw new ReplyError(WRONG_TYPE);
      if (found.failed) throw new ReplyError(found.failed === "overflow" ? INFINITE : NO_FLOAT);
      return valueOrNil(found, session);
    },
  };
}
