/** Conditions on a string's value, with which the holder of a lock extends or releases it. */

import type { Operation } from "#core/contracts/requests/operations.ts";
import { WRONG_TYPE, wrongArity } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { integer, ReplyError } from "../../resp/reply.ts";
import type { Plan } from "../../session/client.ts";
import { inGroup, planWrite } from "../toolkit/shapes.ts";

export const CONDITIONAL_DELETES = inGroup("string", {
  delex: {
    summary: "Removes a key if its value is, or is not, this one.",
    syntax: "key [IFEQ value | IFNE value]",
    since: "8.4.0",
    fast: true,
    keyFlags: ["RM delete"],
    removes: true,
    ...planWrite(-2, deleteIf),
  },
  delifeq: {
    summary: "Valkey's name for DELEX with IFEQ.",
    syntax: "key value",
    since: "9.0.0",
    fast: true,
    keyFlags: ["RM delete"],
    removes: true,
    ...planWrite(3, (key, [, , value = ""]) => removal(key, "IFEQ", value, WRONG_TYPE)),
  },
});

/** Returns an operation that skips the next `guards` operations unless the condition holds. */
export function comparison(key: string, name: string, value: string, guards: number): Operation {
  if (name === "IFEQ" || name === "IFNE") {
    return { do: "compare", key, value, type: "string", equal: name === "IFEQ", guards };
  }
  throw new ReplyError(
    name === "IFDEQ" || name === "IFDNE"
      ? "ERR Digests are not supported; compare the value itself, with IFEQ or IFNE."
      : "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE",
  );
}

function deleteIf(key: string, args: Args): Plan {
  const [, , name, value = ""] = args;
  if (name === undefined) {
    return { operations: [{ do: "delete", key }], reply: ([one]) => integer(!!one?.existed) };
  }
  if (args.length !== 4) throw wrongArity("delex");
  const noString = "ERR Key should be of string type if conditions are specified";
  return removal(key, name.toUpperCase(), value, noString);
}

function removal(key: string, name: string, value: string, noString: string): Plan {
  return {
    operations: [comparison(key, name, value, 1), { do: "delete", key }],
    reply([compared, deleted]) {
      if (compared?.failed === "wrong type") throw new ReplyError(noString);
      return integer(deleted?.existed === true);
    },
  };
}
