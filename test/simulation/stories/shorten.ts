/**
 * Merges beats into scenes, and scenes into steps (scenes.ts). Related beats form one scene: the
 * same message to several nodes, the acks of one write, or a series of uneventful writes. The same
 * rules apply to every story, and nothing is invented.
 */
import type { Arrow, StoryRun } from "../../../src/console/stories/story.ts";
import type { Route } from "../../../src/simulation/cuts.ts";
import { wordsOfAction, wordsOfWays } from "./action-words.ts";
import { type Beat, type BeatOf, type Draft, isBeat } from "./beats.ts";
import { calmAt, calmText } from "./calm.ts";
import { askedText, responseWords, shortList } from "./client-words.ts";
import { withoutIdleLeaders } from "./idle-leaders.ts";
import { type Cast, capital, namesOf } from "./names.ts";
import { inRounds } from "./order.ts";
import { type Scene, stepsOf } from "./scenes.ts";
import { isCarrier, sentence } from "./words.ts";

export function shorten(all: Draft): Pick<StoryRun, "steps" | "arrows"> {
  const draft = { ...all, beats: inRounds(withoutIdleLeaders(all.beats)) };
  const end = draft.beats.findIndex((beat) => isBeat(beat, "ends"));
  const scenes: Scene[] = [];
  for (let at = 0; at < draft.beats.length; ) {
    const scene = sceneAt(draft, at);
    // Of the messages that bring the nodes up to date at the end, only the last is narrated.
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

/** The scene that starts at this beat. One without text is merged into the previous scene. */
function sceneAt(draft: Draft, at: number): Scene {
  const { beats, cast } = draft;
  const rest = beats.slice(at);
  const [beat] = rest as [Beat];
  const calm = calmAt(draft, at);
  if (calm.length > 0) {
    return { beats: calm, text: calmText(calm, cast), sign: "", tone: "plain", isCalm: true };
  }
  if (isBeat(beat, "sends")) return sendings(rest, cast);
  if (isBeat(beat, "asks")) return requests(rest);
  if (isBeat(beat, "hears")) return responses(rest);
  if (isBeat(beat, "late")) return lateArrivals(draft, at);
  if (isBeat(beat, "ways")) return waysThatChange(draft, at);
  if (isBeat(beat, "dies") || isBeat(beat, "starts")) return crashOrRestart(rest, cast);
  // The node's lane already shows this.
  if (isBeat(beat, "steps-down")) return { beats: [beat], text: "", sign: "" };
  const { content } = beat as BeatOf<"text" | "leads" | "ends">;
  return { beats: [beat], text: content.text, sign: "sign" in content ? content.sign : "" };
}

/** Merges messages of one kind, as long as every sender sends every item to every receiver. */
function sendings(rest: readonly Beat[], cast: Cast): Scene {
  const [first] = rest as [BeatOf<"sends">];
  const { words } = first.content;
  const run = whileTrue(
    rest,
    (beat) => isBeat(beat, "sends") && beat.content.words.kind === words.kind,
  );
  const sides = (beats: readonly BeatOf<"sends">[]) => ({
    from: [...new Set(beats.map(({ content }) => content.from))],
    to: [...new Set(beats.map(({ content }) => content.to))],
    items: [...new Set(beats.flatMap(({ content }) => content.words.items))],
  });
  for (let length = run.length; length > 0; length--) {
    const beats = run.slice(0, length) as BeatOf<"sends">[];
    const { from, to, items } = sides(beats);
    const sent = beats.flatMap(({ content }) =>
      content.words.items.map((item) => `${content.from} ${content.to} ${item}`),
    );
    const isWhole = new Set(sent).size === from.length * to.length * items.length;
    if (isWhole && (from.length === 1 || to.length === 1)) {
      return { beats, text: sentence(words, { cast, from, to, items }), sign: "" };
    }
  }
  throw new Error("a single message always forms a scene");
}

/** Merges consecutive writes to one node. */
function requests(rest: readonly Beat[]): Scene {
  const [{ content }] = rest as [BeatOf<"asks">];
  const isWrite = (beat: Beat) => {
    if (!isBeat(beat, "asks")) return false;
    const { parts, condition } = beat.content.question;
    return condition === undefined && parts.every(({ does }) => does === "write");
  };
  const run = whileTrue(rest, (beat) => {
    return isWrite(beat) && isBeat(beat, "asks") && beat.content.slot === content.slot;
  });
  const beats = (run.length > 0 ? run : rest.slice(0, 1)) as BeatOf<"asks">[];
  const questions = beats.map((beat) => beat.content.question);
  return { beats, text: `${askedText(questions, content.where)}.`, sign: "" };
}

/** Merges responses that have the same text. */
function responses(rest: readonly Beat[]): Scene {
  const textOf = ({ content }: BeatOf<"hears">) =>
    responseWords(content.question, content.answer).text;
  const text = textOf(rest[0] as BeatOf<"hears">);
  const beats = whileTrue(rest, (beat) => isBeat(beat, "hears") && textOf(beat) === text);
  return { beats, text, sign: "" };
}

/** A late arrival is narrated only if the receiver reacts to it or its values change. */
function lateArrivals({ beats, cast }: Draft, at: number): Scene {
  const [{ content }] = beats.slice(at) as [BeatOf<"late">];
  const { from, to } = content.arrow;
  const run = whileTrue(beats.slice(at), (beat) => {
    return isBeat(beat, "late") && beat.content.arrow.from === from && beat.content.arrow.to === to;
  }) as BeatOf<"late">[];
  const next = beats.slice(at).find((beat) => !isBeat(beat, "late"));
  const types = run.map((beat) => beat.content.arrow.type);
  const shows = (beat: Beat | undefined) => JSON.stringify(beat?.nodes[to]?.shows);
  const brings = types.some((type) => type !== "acknowledge" && type !== "vote");
  const changes = brings && shows(run.at(-1)) !== shows(beats[at - 1]);
  if (!changes && !types.some((type) => isFollowedUp(type, to, next))) {
    return { beats: run, text: "", sign: "" };
  }
  const label = shortList([...new Set(run.flatMap((beat) => beat.content.arrow.items))]);
  const [sender, receiver] = [namesOf(cast, [from]), namesOf(cast, [to])];
  return {
    beats: run,
    text: `The delayed message “${label}” from ${sender} reaches ${receiver}.`,
    sign: "",
  };
}

/** Whether the next beat is the receiver's reaction to a message of this type. */
function isFollowedUp(type: string, receiver: number, next: Beat | undefined): boolean {
  if (isBeat(next, "sends")) {
    const isBack = next.content.from === receiver;
    return isBack && type !== "acknowledge" && type !== "vote" && !isCarrier(next.content.words);
  }
  if (isBeat(next, "leads")) {
    return next.content.node === receiver;
  }
  return type === "acknowledge" && isBeat(next, "hears") && next.content.slot === receiver;
}

/** Describes the net effect of consecutive link cuts and restores. */
function waysThatChange({ beats, arrows, cast }: Draft, at: number): Scene {
  const run = whileTrue(beats.slice(at), (beat) => isBeat(beat, "ways")) as BeatOf<"ways">[];
  // Stop merging where a message got through, because the order then matters.
  const arrivals = new Set(arrows.map(({ arrives }) => arrives));
  const busy = run.findIndex((beat) => arrivals.has(beat));
  const all = busy === -1 ? run : run.slice(0, busy + 1);
  const { does } = (all[0] as BeatOf<"ways">).content;
  const net = changesOf(all);
  const isOneWay = new Set([...net.values()].map((change) => change.does)).size < 2;
  const told = isOneWay ? all : (whileTrue(all, isSame) as BeatOf<"ways">[]);
  const changes = [...changesOf(told).values()];
  const next = beats[at + told.length];
  const [first] = changes;
  if (first?.does === "open" && isBeat(next, "ends")) {
    const { text, sign } = next.content;
    return { beats: [...told, next], text, sign, tone: next.tone };
  }
  const ways = changes.map(({ way }) => way);
  const words = first === undefined ? { text: "", sign: "" } : wordsOfWays(first.does, ways, cast);
  return { beats: told, ...words };

  function isSame(beat: Beat): boolean {
    return isBeat(beat, "ways") && beat.content.does === does;
  }
}

/** The links whose final state differs from their initial one. */
function changesOf(beats: readonly BeatOf<"ways">[]) {
  const changes = new Map<string, { does: "cut" | "open"; way: Route }>();
  for (const { content } of beats) {
    for (const way of content.ways) {
      const name = `${way.from}→${way.to}`;
      // A beat lists only actual changes, so a second change reverts the first.
      if (!changes.delete(name)) {
        changes.set(name, { does: content.does, way });
      }
    }
  }
  return changes;
}

function crashOrRestart(rest: readonly Beat[], cast: Cast): Scene {
  const [first, second] = rest as [BeatOf<"dies" | "starts">, Beat | undefined];
  const { kind, node } = first.content;
  const who = namesOf(cast, [node]);
  const then = second?.content;
  if (kind === "dies" && then?.kind === "starts" && then.node === node) {
    const text = `${capital(who)} crashes and restarts.`;
    return { beats: rest.slice(0, 2), text, sign: `${who} restarts` };
  }
  return {
    beats: [first],
    ...wordsOfAction({ does: kind === "dies" ? "kill" : "start", node }, cast),
  };
}

function whileTrue(beats: readonly Beat[], holds: (beat: Beat) => boolean): readonly Beat[] {
  const end = beats.findIndex((beat) => !holds(beat));
  return end === -1 ? beats : beats.slice(0, end);
}

/** Draws one arrow for all messages with the same endpoints and rows. */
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
