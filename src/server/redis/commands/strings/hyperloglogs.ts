/** Commands that estimate the number of distinct elements. */

import type { TextBytes } from "#base/encoding/utf8.ts";
import { editString, stringAt } from "#core/engine/types/strings.ts";
import type { View } from "#core/engine/view.ts";
import type { Bytes } from "#core/entries/formats/value.ts";
import type { Args } from "../../resp/parser.ts";
import { integer, OK, type Reply } from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";
import {
  countOf,
  denseRank,
  isDense,
  placeOf,
  Registers,
  setDenseRank,
} from "../../values/hyperloglog.ts";
import { toKey, toValue } from "../toolkit/arguments.ts";
import { edits, needsWrite } from "../toolkit/events.ts";
import { ALL_KEYS, inGroup, readString, reads, writes } from "../toolkit/shapes.ts";

export const HYPERLOGLOGS = inGroup("hyperloglog", {
  pfadd: {
    summary: "Records elements in a HyperLogLog.",
    syntax: "key [element [element ...]]",
    since: "2.8.9",
    fast: true,
    keyFlags: ["RW insert"],
    ...writes(-2, edits("$ pfadd"), add),
  },
  pfcount: {
    summary: "Estimates how many distinct elements the keys have recorded together.",
    syntax: "key [key ...]",
    since: "2.8.9",
    keyFlags: ["RW access"],
    ...reads(-2, count, ALL_KEYS),
  },
  pfmerge: {
    summary: "Adds other HyperLogLogs to the first.",
    syntax: "destination [source [source ...]]",
    since: "2.8.9",
    keyFlags: ["RW access insert", "RO access"],
    ...writes(-2, edits("$ pfadd"), merge, ALL_KEYS),
  },
});

function add([, name, ...elements]: Args, session: Session, view: View): Reply {
  const key = toKey(name, session);
  const bytes = stringAt(view, key);
  if (bytes === undefined || (!isDense(bytes) && elements.length > 0)) {
    const registers = decode(bytes, view);
    for (const element of elements) registers.raise(...placeOf(element));
    return integer(store(key, registers, session, view));
  }
  let edited: TextBytes | undefined;
  for (const element of elements) {
    const [index, rank] = placeOf(element);
    if (rank <= denseRank(edited ?? bytes, index)) continue;
    edited ??= editString(view, key);
    setDenseRank(edited, index, rank);
  }
  return integer(edited !== undefined);
}

/** PFCOUNT. Unlike Redis, it caches no count in the value, as followers could not do that write. */
function count([, ...names]: Args, session: Session, view: View): Reply {
  const values = names.values().map((name) => readString(name, session, view));
  return `:${countOf(values, view.work)}\r\n`;
}

function merge([, target, ...names]: Args, session: Session, view: View): Reply {
  const registers = decode(readString(target, session, view), view);
  for (const name of names) registers.merge(readString(name, session, view), view.work);
  registers.isChanged ||= needsWrite(view, "$ pfadd");
  store(toKey(target, session), registers, session, view);
  return OK;
}

function decode(bytes: Bytes | undefined, view: View): Registers {
  const registers = new Registers();
  registers.merge(bytes, view.work);
  registers.isChanged = bytes === undefined;
  return registers;
}

/** Stores the registers if they have changed, and returns whether they have. */
function store(key: string, registers: Registers, { server }: Session, view: View): boolean {
  if (!registers.isChanged) return false;
  const value = toValue(registers.encode(), server.maxValueBytes);
  view.put(key, { value, type: "string" }, view.live(view.header(key))?.expiresAtMs);
  return true;
}
