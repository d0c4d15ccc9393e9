/** Describes faults and operator actions in words. */
import type { Route } from "../../../src/simulation/cuts.ts";
import type { FaultAction, NodeAction } from "./events.ts";
import { type Cast, capital, listOf, namesOf } from "./names.ts";

/** A sentence for the caption, and a short label for the diagram. */
export interface ActionWords {
  readonly text: string;
  readonly sign: string;
}

export function wordsOfAction(
  action: Exclude<FaultAction, { ways: unknown }>,
  cast: Cast,
): ActionWords {
  if (action.does === "end-play") {
    return {
      text: `All links are restored and all ${cast.noun}s are running.`,
      sign: "no faults",
    };
  }
  if (action.does === "slow" || action.does === "arrive") {
    const [from, to] = [namesOf(cast, [action.from]), namesOf(cast, [action.to])];
    const text = `Messages from ${from} to ${to} are delayed.`;
    return { text, sign: `slow: ${action.from} → ${action.to}` };
  }
  if (action.does === "break") {
    const [these, those] = [namesOf(cast, action.these), namesOf(cast, action.those)];
    const links = action.these.length * action.those.length === 1 ? "link" : "links";
    const text = `Messages in flight between ${these} and ${those} are lost.`;
    return { text, sign: `${links} ${action.these}–${action.those} broken` };
  }
  return wordsOfNodeAction(action, cast);
}

function wordsOfNodeAction(action: NodeAction, cast: Cast): ActionWords {
  const who = namesOf(cast, [action.node]);
  switch (action.does) {
    case "kill":
      return { text: `${capital(who)} crashes.`, sign: `${who} crashes` };
    case "start":
      return { text: `${capital(who)} restarts.`, sign: `${who} starts` };
    case "forget":
      return {
        text: `${capital(who)} loses its disk and restarts empty.`,
        sign: `${who} loses data`,
      };
    case "promote":
      return { text: `The operator tries to promote ${who}.`, sign: `promote ${who}` };
    case "add":
      return { text: `The operator asks to add ${who} to the group.`, sign: `add ${who}` };
    case "remove":
      return { text: `The operator asks to remove ${who} from the group.`, sign: `remove ${who}` };
    case "force":
      return {
        text:
          `The operator forces the promotion of ${who}, although other nodes may have newer ` +
          "writes.",
        sign: `force ${who}`,
      };
    case "drain":
      return { text: `The operator drains ${who}.`, sign: `drain ${who}` };
    case "fill":
      return { text: `The operator stops draining ${who}.`, sign: `undrain ${who}` };
    case "quorum":
      return {
        text: `The operator lowers the write quorum to ${action.writeQuorum} on ${who}.`,
        sign: `quorum ${action.writeQuorum}`,
      };
    case "full-disk":
      return {
        text: `The disk of ${who} is full, so it can't store writes.`,
        sign: `${who}: disk full`,
      };
    case "misname": {
      const target = action.to === undefined ? "nowhere" : `to ${namesOf(cast, [action.to])}`;
      return {
        text: `The hostname of ${who} now points ${target}.`,
        sign: `hostname ${action.node}: ${target}`,
      };
    }
  }
}

/** Describes links that are cut or restored. */
export function wordsOfWays(does: "cut" | "open", ways: readonly Route[], cast: Cast): ActionWords {
  const what = does === "cut" ? "The network is cut" : "The network is restored";
  const parts = sidesOf(ways).map(({ near, far, both }) => {
    const [here, there] = [namesOf(cast, near), namesOf(cast, far)];
    const [one, other] = [near, far].map((lanes) => shortNames(lanes, cast));
    const sides =
      near.length > 1 ? `${here} on one side and ${there} on the other` : `${here} and ${there}`;
    return both
      ? { text: `between ${sides}`, ends: `${one} | ${other}` }
      : { text: `from ${here} to ${there}`, ends: `${one} → ${other}` };
  });
  const text = `${what} ${listOf(parts.map((part) => part.text))}.`;
  return {
    text,
    sign: `${does === "cut" ? "cut" : "restore"} ${parts.map(({ ends }) => ends).join("; ")}`,
  };
}

function shortNames(lanes: readonly number[], { controller }: Cast): string {
  return lanes.map((lane) => (lane === controller ? "controller" : lane)).join(",");
}

interface Sides {
  readonly near: readonly number[];
  readonly far: readonly number[];
  /** Whether both directions are affected. */
  readonly both: boolean;
}

/** Greedily groups the links into a few pairs of sides. Each link belongs to exactly one pair. */
function sidesOf(ways: readonly Route[]): Sides[] {
  const left = new Map(ways.map((way) => [`${way.from}→${way.to}`, way]));
  const has = (from: number, to: number) => left.has(`${from}→${to}`);
  const sides: Sides[] = [];
  for (const { from, to } of ways) {
    if (!has(from, to)) {
      continue;
    }
    const both = has(to, from);
    const fits = (one: number, other: number) => has(one, other) && has(other, one) === both;
    const slots = [...new Set(ways.flatMap((way) => [way.from, way.to]))].sort((a, b) => a - b);
    const far = slots.filter((slot) => fits(from, slot));
    const near = slots.filter((slot) => !far.includes(slot) && far.every((one) => fits(slot, one)));
    sides.push({ near, far, both });
    for (const one of near) {
      for (const other of far) {
        left.delete(`${one}→${other}`);
        if (both) {
          left.delete(`${other}→${one}`);
        }
      }
    }
  }
  return sides;
}
