/** Describes which guarantee was violated, and the key and values that show it. */
import type { NodeState } from "../../../src/console/stories/story.ts";
import { RULES, type Rule, type Violation } from "../invariants/violation.ts";
import { PAIR } from "../transactions/requests.ts";
import { MIXED } from "../transactions/workload.ts";
import { stateText } from "./client-words.ts";
import type { Closing } from "./closing.ts";
import { ABSENT } from "./events.ts";
import { type Cast, capital, listOf, namesOf } from "./names.ts";

/** Each follows "Guarantee violated:", so it must describe the violation and not the guarantee. */
const VIOLATIONS: Partial<Record<Rule, string>> = {
  backwards: "an acknowledged write was lost",
  held: "a write was acknowledged with too few replicas",
  linearizable: "a linearizable read contradicts an earlier response",
  batch: "only part of a batch was visible",
  forwarded: "a write was applied twice",
  equal: "the replicas did not converge",
  placement: "the partition did not recover",
};

export function violationOf(rule: Rule | undefined): string | null {
  return rule === undefined ? null : (VIOLATIONS[rule] ?? `the rule “${RULES[rule]}” failed`);
}

interface Scene {
  readonly cast: Cast;
  readonly nodes: readonly NodeState[];
  /** The keys that clients write. */
  readonly keys: readonly string[];
  readonly closing: Closing;
}

export function wordsOfViolation(violation: Violation, scene: Scene): string {
  const { rule, key = "" } = violation;
  const { cast, closing } = scene;
  const plain = violation.message
    .replaceAll(/ of \d[\d.]*\d/g, "")
    .replaceAll("absent", ABSENT)
    .replace(/^partition \d+: /, "")
    .replaceAll(/node ?(\d)/g, `${cast.noun} $1`);
  const lost = /^(\w+ \d) showed (\w+), .* now shows (.+)$/.exec(plain);
  if (lost !== null) {
    const [, who = "", before = "", now = ""] = lost;
    const was = stateText(key, before);
    const is = stateText(key, now);
    return `${was} was acknowledged and ${who} had it, but ${who} now has ${is}.`;
  }
  const held = /^(\w+), acknowledged.* held only by \w+ ([\d, ]+)/.exec(
    plain.replace("nodes", "n"),
  );
  if (held !== null) {
    const holders = namesOf(cast, (held[2] ?? "").split(", ").map(Number));
    return `${stateText(key, held[1] ?? "")} was acknowledged, but only ${holders} had stored it.`;
  }
  const leader = /w(\d) does not lead generation (\d+)/.exec(plain);
  if (leader !== null) {
    const who = namesOf(cast, [Number(leader[1])]);
    const what = `${who} as the primary of epoch ${leader[2]}`;
    return `The controller continues to name ${what}, but no worker follows it.`;
  }
  switch (rule) {
    case "equal":
    case "placement":
      return `The final values differ: ${copiesText(scene)}.`;
    case "batch":
      return batchText(Number(/\d/.exec(plain)?.[0]), scene);
    case "linearizable":
      return closing.staleText();
    default:
      return `${capital(plain)}.`;
  }
}

/** Describes this node's values for the keys that batches write. */
function batchText(slot: number, { cast, nodes, keys }: Scene): string {
  const { shows = {} } = nodes[slot] ?? {};
  const values = [...PAIR, MIXED].filter((key) => keys.includes(key));
  const shown = listOf(values.map((key) => stateText(key, shows[key] ?? ABSENT)));
  return `${capital(namesOf(cast, [slot]))} returns ${shown}, a combination that never existed.`;
}

/** Lists each key's value on every node that has a replica. */
function copiesText({ cast, nodes, keys }: Scene): string {
  const copies = [...nodes.entries()].filter(([, { role, blank }]) => {
    return role !== "controller" && role !== "down" && !blank;
  });
  return keys
    .map((key) => {
      const shown = copies.map(([slot, { shows }]) => {
        return `${stateText(key, shows[key] ?? ABSENT)} on ${namesOf(cast, [slot])}`;
      });
      return listOf(shown);
    })
    .join("; ");
}
