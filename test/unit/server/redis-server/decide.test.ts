/** The table of starts, for every combination of facts. */
import { expect, test } from "bun:test";
import {
  currentFormat,
  type Decision,
  decide,
  type Facts,
  FILE_STATES,
} from "#server/redis-server/files/decide.ts";

const BOOLEANS = [false, true];
const FILES = FILE_STATES.flatMap((state) => BOOLEANS.map((covers) => ({ state, covers })));
const VALUES: { [Name in keyof Facts]: Facts[Name][] } = {
  persistence: ["none", "rdb", "aof"],
  data: ["none", "intact", "mismatch", "corrupt"],
  choice: [undefined, "keep", "nosave"],
  rdb: FILES.filter(({ state }) => state !== "ignored"),
  aof: FILES,
  hasMarker: BOOLEANS,
  isRdbLatest: BOOLEANS,
};

const exists = ({ state }: Facts["rdb"]) => state !== "absent" && state !== "removed";
const isUntouched = ({ state }: Facts["rdb"]) => state === "own" || state === "absent";
const currentOf = (facts: Facts) => facts[currentFormat(facts)];
const isOrdinary = ({ data, persistence, choice }: Facts) =>
  data === "intact" && persistence !== "none" && choice === undefined;

function allFacts(): Facts[] {
  let all = [{} as Facts];
  for (const [name, values] of Object.entries(VALUES)) {
    all = all.flatMap((facts) => values.map((value) => ({ ...facts, [name]: value })));
  }
  return all.filter(
    (it) => (exists(it.aof) || !it.hasMarker) && (exists(it.rdb) || !it.isRdbLatest),
  );
}

const ALL = allFacts();

interface Rule {
  when(facts: Facts): boolean;
  holds(decision: Decision, facts: Facts): boolean;
}

const RULES: Record<string, Rule> = {
  "a crash needs no person and loses nothing, whatever appendonly says afterward": {
    when: (it) => isOrdinary(it) && isUntouched(it.rdb) && isUntouched(it.aof),
    holds: ({ action }) => action === "keep",
  },
  "unsaved writes are dropped only after NOSAVE": {
    when: (it) => it.data === "intact" && !it.rdb.covers && !it.aof.covers,
    holds: ({ action }, { choice }) => action !== "load" || choice === "nosave",
  },
  "files that were replaced or removed are never ignored": {
    when: (it) => it.choice !== "keep" && !isUntouched(currentOf(it)),
    holds: ({ action }) => action !== "keep",
  },
  "other files are loaded if the last save had every write": {
    when: (it) => isOrdinary(it) && currentOf(it).state === "foreign" && !it.hasMarker,
    holds: (decision, it) =>
      it.rdb.covers || it.aof.covers
        ? Bun.deepEquals(decision, { action: "load", source: currentFormat(it) })
        : decision.action === "refuse",
  },
  "removed files empty the node if they had every write": {
    when: (it) => isOrdinary(it) && currentOf(it).state === "removed" && it.rdb.state !== "foreign",
    holds: (decision, it) =>
      currentOf(it).covers
        ? decision.action === "load" && decision.source === undefined
        : decision.action === "refuse",
  },
  "append-only files that kvnode has run beside never replace its writes": {
    when: (it) => isOrdinary(it) && currentOf(it).state === "ignored" && !it.aof.covers,
    holds: ({ action }) => action === "refuse",
  },
  "NOSAVE leads to the RDB file": {
    when: (it) => it.data === "intact" && it.choice === "nosave" && it.persistence !== "aof",
    holds: (decision, { rdb }) =>
      Bun.deepEquals(decision, { action: "load", source: exists(rdb) ? "rdb" : undefined }),
  },
  "the choice of kvnode's data ends every conflict": {
    when: (it) => it.data === "intact" && it.choice === "keep" && it.persistence !== "none",
    holds: ({ action }) => action === "keep",
  },
  "without kvnode's data, only the marker stops a start": {
    when: (it) => it.data === "none" && !it.hasMarker,
    holds: ({ action }) => action === "load",
  },
  "marked files are never loaded": {
    when: ({ hasMarker }) => hasMarker,
    holds: (decision) => decision.action !== "load" || decision.source !== "aof",
  },
  "a mismatched copy gives way to a save, and never to an empty node": {
    when: (it) => it.data === "mismatch" && it.persistence !== "none",
    holds: (decision, it) =>
      decision.action === "load"
        ? decision.source !== undefined
        : decision.action === "refuse" && !(it.isRdbLatest && exists(currentOf(it))),
  },
  "corrupt data always needs a person": {
    when: (it) => it.data === "corrupt" && it.persistence !== "none",
    holds: ({ action }) => action === "refuse",
  },
  "a node in memory never uses the data directory": {
    when: ({ persistence }) => persistence === "none",
    holds: ({ action }) => action !== "keep",
  },
};

test.each(Object.entries(RULES))("%s", (_, { when, holds }) => {
  const cases = ALL.filter(when);
  expect(cases).not.toBeEmpty();
  expect(cases.find((facts) => !holds(decide(facts), facts))).toBeUndefined();
});
