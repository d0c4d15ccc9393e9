/**
 * Makes scenes of beats, and steps of these (scenes.ts). What belongs together is one scene: the
 * same message to several nodes, confirmations of one write, writes that all went well before
 * anything happened. All by rules that hold for every story, and nothing is told that did not
 * happen.
 */
import type { Arrow, Telling } from "../../../src/ui/stories/story.ts";
import type { Way } from "../world/cuts.ts";
import { type Beat, type BeatOf, type Draft, isBeat } from "./beats.ts";
import { calmAt, calmText } from "./calm.ts";
import { askedText, heardWords, shortList } from "./client-words.ts";
import { wordsOfDeed, wordsOfWays } from "./deed-words.ts";
import { type Cast, capital, namesOf } from "./names.ts";
import { inRounds } from "./order.ts";
import { type Scene, stepsOf } from "./scenes.ts";
import { withoutVainLeaders } from "./vain-leaders.ts";
import { isCarrier, sentence } from "./words.ts";

export function shorten(all: Draft): Pick<Telling, "steps" | "arrows"> {
  const draft = { ...all, beats: inRounds(withoutVainLeaders(all.beats)) };
  const end = draft.beats.findIndex((beat) => isBeat(beat, "ends"));
  const scenes: Scene[] = [];
  for (let at = 0; at < draft.beats.length; ) {
    const scene = sceneAt(draft, at);
    // What brings the nodes up to date in the end is one thing: only the last of it is told.
    const isAmongLast = end !== -1 && at > end && isBeat(scene.beats[0], "sends");
    const isFollowed = isAmongLast && isBeat(draft.beats[at + scene.beats.length], "sends");
    const before = scenes.at(-1);
    if (scene.text !== "" && !isFollowed) {
      scenes.push(scene);
    } else if (before !== undefined) {
      scenes[scenes.length - 1] = { ...before, beats: [...before.beats, ...scene.beats] };
    }
    at += scene.beats.length;
  }
  return { steps: stepsOf(scenes), arrows: arrowsOf(draft, scenes) };
}

/** The scene that begins with this beat; without a text it belongs to the one before. */
function sceneAt(draft: Draft, at: number): Scene {
  const { beats, cast } = draft;
  const rest = beats.slice(at);
  const [beat] = rest as [Beat];
  const calm = calmAt(draft, at);
  if (calm.length > 0) {
    return { beats: calm, text: calmText(calm, cast), sign: "", tone: "plain", isCalm: true };
  }
  if (isBeat(beat, "sends")) return sendings(rest, cast);
  if (isBeat(beat, "asks")) return askings(rest);
  if (isBeat(beat, "hears")) return hearings(rest);
  if (isBeat(beat, "late")) return lateArrivals(draft, at);
  if (isBeat(beat, "ways")) return waysThatChange(draft, at);
  if (isBeat(beat, "dies") || isBeat(beat, "starts")) return lifeAndDeath(rest, cast);
  // Its lane shows it.
  if (isBeat(beat, "steps-down")) return { beats: [beat], text: "", sign: "" };
  const { tells } = beat as BeatOf<"text" | "leads" | "ends">;
  return { beats: [beat], text: tells.text, sign: "sign" in tells ? tells.sign : "" };
}

/** Messages of one kind, as long as all of these send all of that to all of those. */
function sendings(rest: readonly Beat[], cast: Cast): Scene {
  const [first] = rest as [BeatOf<"sends">];
  const { words } = first.tells;
  const run = whileTrue(
    rest,
    (beat) => isBeat(beat, "sends") && beat.tells.words.kind === words.kind,
  );
  const sides = (beats: readonly BeatOf<"sends">[]) => ({
    from: [...new Set(beats.map(({ tells }) => tells.from))],
    to: [...new Set(beats.map(({ tells }) => tells.to))],
    items: [...new Set(beats.flatMap(({ tells }) => tells.words.items))],
  });
  for (let length = run.length; length > 0; length--) {
    const beats = run.slice(0, length) as BeatOf<"sends">[];
    const { from, to, items } = sides(beats);
    const sent = beats.flatMap(({ tells }) =>
      tells.words.items.map((item) => `${tells.from} ${tells.to} ${item}`),
    );
    const isWhole = new Set(sent).size === from.length * to.length * items.length;
    if (isWhole && (from.length === 1 || to.length === 1)) {
      return { beats, text: sentence(words, { cast, from, to, items }), sign: "" };
    }
  }
  throw new Error("one message is always whole");
}

/** Writes at one place, one after the other. */
function askings(rest: readonly Beat[]): Scene {
  const [{ tells }] = rest as [BeatOf<"asks">];
  const isWrite = (beat: Beat) => {
    if (!isBeat(beat, "asks")) return false;
    const { parts, condition } = beat.tells.question;
    return condition === undefined && parts.every(({ does }) => does === "write");
  };
  const run = whileTrue(rest, (beat) => {
    return isWrite(beat) && isBeat(beat, "asks") && beat.tells.slot === tells.slot;
  });
  const beats = (run.length > 0 ? run : rest.slice(0, 1)) as BeatOf<"asks">[];
  const questions = beats.map((beat) => beat.tells.question);
  return { beats, text: `${askedText(questions, tells.where)}.`, sign: "" };
}

/** Answers that say the same. */
function hearings(rest: readonly Beat[]): Scene {
  const textOf = ({ tells }: BeatOf<"hears">) => heardWords(tells.question, tells.answer).text;
  const text = textOf(rest[0] as BeatOf<"hears">);
  const beats = whileTrue(rest, (beat) => isBeat(beat, "hears") && textOf(beat) === text);
  return { beats, text, sign: "" };
}

/** Told only where somebody does something about it, or shows something else. */
function lateArrivals({ beats, cast }: Draft, at: number): Scene {
  const [{ tells }] = beats.slice(at) as [BeatOf<"late">];
  const { from, to } = tells.arrow;
  const run = whileTrue(beats.slice(at), (beat) => {
    return isBeat(beat, "late") && beat.tells.arrow.from === from && beat.tells.arrow.to === to;
  }) as BeatOf<"late">[];
  const next = beats.slice(at).find((beat) => !isBeat(beat, "late"));
  const types = run.map((beat) => beat.tells.arrow.type);
  const shows = (beat: Beat | undefined) => JSON.stringify(beat?.nodes[to]?.shows);
  const brings = types.some((type) => type !== "acknowledge" && type !== "vote");
  const changes = brings && shows(run.at(-1)) !== shows(beats[at - 1]);
  if (!changes && !types.some((type) => isFollowedUp(type, to, next))) {
    return { beats: run, text: "", sign: "" };
  }
  const label = shortList([...new Set(run.flatMap((beat) => beat.tells.arrow.items))]);
  const [sender, receiver] = [namesOf(cast, [from]), namesOf(cast, [to])];
  return {
    beats: run,
    text: `Only now does “${label}” from ${sender} reach ${receiver}.`,
    sign: "",
  };
}

/** Whether this beat is what a message of that type brings about at its receiver. */
function isFollowedUp(type: string, receiver: number, next: Beat | undefined): boolean {
  if (isBeat(next, "sends")) {
    const isBack = next.tells.from === receiver;
    return isBack && type !== "acknowledge" && type !== "vote" && !isCarrier(next.tells.words);
  }
  if (isBeat(next, "leads")) {
    return next.tells.node === receiver;
  }
  return type === "acknowledge" && isBeat(next, "hears") && next.tells.slot === receiver;
}

/** What cuts and heals that follow one another come to. */
function waysThatChange({ beats, arrows, cast }: Draft, at: number): Scene {
  const run = whileTrue(beats.slice(at), (beat) => isBeat(beat, "ways")) as BeatOf<"ways">[];
  // What came through in between needs the order.
  const arrivals = new Set(arrows.map(({ arrives }) => arrives));
  const busy = run.findIndex((beat) => arrivals.has(beat));
  const all = busy === -1 ? run : run.slice(0, busy + 1);
  const { does } = (all[0] as BeatOf<"ways">).tells;
  const net = changesOf(all);
  const isOneWay = new Set([...net.values()].map((change) => change.does)).size < 2;
  const told = isOneWay ? all : (whileTrue(all, isSame) as BeatOf<"ways">[]);
  const changes = [...changesOf(told).values()];
  const next = beats[at + told.length];
  const [first] = changes;
  if (first?.does === "open" && isBeat(next, "ends")) {
    const { text, sign } = next.tells;
    return { beats: [...told, next], text, sign, tone: next.tone };
  }
  const ways = changes.map(({ way }) => way);
  const words = first === undefined ? { text: "", sign: "" } : wordsOfWays(first.does, ways, cast);
  return { beats: told, ...words };

  function isSame(beat: Beat): boolean {
    return isBeat(beat, "ways") && beat.tells.does === does;
  }
}

/** Ways that are cut or open in the end and were not so before. */
function changesOf(beats: readonly BeatOf<"ways">[]) {
  const changes = new Map<string, { does: "cut" | "open"; way: Way }>();
  for (const { tells } of beats) {
    for (const way of tells.ways) {
      const name = `${way.from}→${way.to}`;
      // Each beat tells only of what it changes, so the second one takes back the first.
      if (!changes.delete(name)) {
        changes.set(name, { does: tells.does, way });
      }
    }
  }
  return changes;
}

function lifeAndDeath(rest: readonly Beat[], cast: Cast): Scene {
  const [first, second] = rest as [BeatOf<"dies" | "starts">, Beat | undefined];
  const { kind, node } = first.tells;
  const who = namesOf(cast, [node]);
  const then = second?.tells;
  if (kind === "dies" && then?.kind === "starts" && then.node === node) {
    const text = `${capital(who)} dies, and starts again.`;
    return { beats: rest.slice(0, 2), text, sign: `${who} restarts` };
  }
  return {
    beats: [first],
    ...wordsOfDeed({ does: kind === "dies" ? "kill" : "start", node }, cast),
  };
}

function whileTrue(beats: readonly Beat[], holds: (beat: Beat) => boolean): readonly Beat[] {
  const end = beats.findIndex((beat) => !holds(beat));
  return end === -1 ? beats : beats.slice(0, end);
}

/** One for all that goes the same way in the same rows. */
function arrowsOf({ arrows }: Draft, scenes: readonly Scene[]): Arrow[] {
  const rows = new Map(scenes.flatMap(({ beats }, row) => beats.map((beat) => [beat, row])));
  const drawn = new Map<string, Omit<Arrow, "label"> & { items: string[] }>();
  for (const { from, to, items, tone, type, leaves, arrives } of arrows) {
    const row = rows.get(leaves);
    if (row === undefined) continue;
    if (scenes[row]?.isCalm && (type === "acknowledge" || type === "hears")) {
      continue;
    }
    const end = arrives === null ? null : Math.max(row, rows.get(arrives) ?? row);
    const name = [from, to, row, end].join();
    const known = drawn.get(name);
    if (known === undefined) {
      drawn.set(name, { from, to, items: [...items], tone, leaves: row, arrives: end });
    } else {
      known.items.push(...items.filter((item) => !known.items.includes(item)));
    }
  }
  return [...drawn.values()].map(({ items, ...arrow }) => ({ ...arrow, label: shortList(items) }));
}
