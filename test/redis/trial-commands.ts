/** Preloaded into a node, this adds commands that use keys which they do not declare. */
import type { View } from "#core/engine/view.ts";
import { CATALOG } from "#server/redis/commands/table/catalog.ts";
import { toKey } from "#server/redis/commands/toolkit/arguments.ts";
import { reach } from "#server/redis/commands/toolkit/reach.ts";
import { inGroup, reads, valueOrNil, writes } from "#server/redis/commands/toolkit/shapes.ts";
import type { Args } from "#server/redis/resp/parser.ts";
import type { Session } from "#server/redis/session/client.ts";

const FACTS = { summary: "A trial.", since: "7.4.0" };

const unchecked = (key: string) => key;

/** `NAME key other` replies with the value of `other`. A write first sets `key` to "written". */
function trial(isWrite: boolean, admit: typeof reach) {
  function evaluate([, key, other]: Args, session: Session, view: View) {
    const otherKey = admit(toKey(other, session), session, view);
    if (isWrite) view.put(toKey(key, session), { value: "written", type: "string" });
    const { value, type } = view.get(otherKey) ?? {};
    return valueOrNil({ value, type }, session);
  }
  return isWrite ? writes(3, () => {}, evaluate) : reads(3, evaluate);
}

const TRIALS = inGroup("string", {
  peek: { ...FACTS, ...trial(false, unchecked) },
  poke: { ...FACTS, ...trial(true, unchecked) },
  reach_ro: { ...FACTS, ...trial(false, reach) },
  reach: { ...FACTS, ...trial(true, reach) },
});

Object.assign(CATALOG, TRIALS);
