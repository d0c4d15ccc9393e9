/** Commands that increment or decrement a number. */
import { looksDecimal } from "../../base/long-double.ts";
import { NO_INTEGER, toInteger } from "../arguments.ts";
import type { Commands, Plan } from "../client.ts";
import { integer, ReplyError } from "../reply.ts";
import { valueOrNil, writing } from "./shapes.ts";

const LOWEST = String(-(2n ** 63n));
const OVERFLOW = "ERR increment or decrement would overflow";
const NO_FLOAT = "ERR value is not a valid float";
const INFINITE = "ERR increment would produce NaN or Infinity";

export const COUNTERS: Commands = {
  incr: writing(2, (key) => add(key, 1)),
  decr: writing(2, (key) => add(key, -1)),
  incrby: writing(3, (key, [, , by]) => add(key, toInteger(by))),
  decrby: writing(3, (key, [, , by]) => {
    if (by === LOWEST) throw new ReplyError("ERR decrement would overflow");
    return add(key, -toInteger(by));
  }),
  incrbyfloat: writing(3, (key, [, , by = ""]) => addDecimal(key, by)),
};

function add(key: string, by: number): Plan {
  if (!Number.isSafeInteger(by)) throw new ReplyError(OVERFLOW);
  return {
    operations: [{ do: "add", key, by }],
    reply([{ failed, value } = {}]) {
      if (failed) throw new ReplyError(failed === "overflow" ? OVERFLOW : NO_INTEGER);
      return integer(Number(value));
    },
  };
}

function addDecimal(key: string, by: string): Plan {
  if (!looksDecimal(by)) throw new ReplyError(/^[+-]?inf(inity)?$/i.test(by) ? INFINITE : NO_FLOAT);
  return {
    operations: [{ do: "addDecimal", key, by }],
    reply([found = {}], client) {
      if (found.failed) throw new ReplyError(found.failed === "overflow" ? INFINITE : NO_FLOAT);
      return valueOrNil(found, client);
    },
  };
}
