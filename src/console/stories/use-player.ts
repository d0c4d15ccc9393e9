/** The position and playback, kept in step with the URL and the keyboard. */
import { useLayoutEffect, useState } from "preact/hooks";
import {
  atStep,
  hashOf,
  inOtherRun,
  isAtEnd,
  type Position,
  parseHash,
  startOf,
} from "./position.ts";
import type { Classic, Story } from "./story.ts";

/** How long each step is shown during playback, in ms. */
const STEP_MS = 2_400;

export type Player = ReturnType<typeof usePlayer>;

const MOVES: Readonly<Record<string, (from: Position) => Position>> = {
  ArrowRight: (from) => atStep(from, from.step + 1),
  ArrowLeft: (from) => atStep(from, from.step - 1),
  Home: (from) => atStep(from, 0),
  End: (from) => atStep(from, Number.POSITIVE_INFINITY),
  m: inOtherRun,
  M: inOtherRun,
};

/** The elements that handle a key themselves. By default, these are selects and inputs. */
const KEY_HANDLERS: Readonly<Record<string, string>> = {
  " ": "select, button",
  m: "select",
  M: "select",
};

export function usePlayer(stories: readonly (Story | Classic)[]) {
  const [{ position, isPlaying }, setState] = useState(() => {
    const first = startOf(stories[0] as Story | Classic);
    return { position: parseHash(stories, location.hash) ?? first, isPlaying: false };
  });
  const [speed, setSpeed] = useState(1);
  /** Pauses there. */
  const go = (to: Position) => setState({ position: to, isPlaying: false });
  const playOrPause = () => {
    const from = isAtEnd(position) ? atStep(position, 0) : position;
    setState({ position: from, isPlaying: !isPlaying });
  };

  useLayoutEffect(() => {
    document.title = `${position.story.title} – kvnode`;
    if (location.hash !== hashOf(position)) history.replaceState(null, "", hashOf(position));
  }, [position]);

  useLayoutEffect(() => {
    if (!isPlaying) return undefined;
    const next = atStep(position, position.step + 1);
    const advance = () => setState({ position: next, isPlaying: !isAtEnd(next) });
    const timer = setTimeout(advance, STEP_MS / speed);
    return () => clearTimeout(timer);
  }, [position, isPlaying, speed]);

  useLayoutEffect(() => {
    const onHash = () => go(parseHash(stories, location.hash) ?? { ...position });
    const onKey = (event: KeyboardEvent) => {
      const { key, target, ctrlKey, metaKey, altKey } = event;
      const move = MOVES[key];
      if ((move === undefined && key !== " ") || ctrlKey || metaKey || altKey) return;
      if ((target as Element).matches(KEY_HANDLERS[key] ?? "select, input")) return;
      event.preventDefault();
      if (move === undefined) playOrPause();
      else go(move(position));
    };
    addEventListener("hashchange", onHash);
    addEventListener("keydown", onKey);
    return () => {
      removeEventListener("hashchange", onHash);
      removeEventListener("keydown", onKey);
    };
  });

  return { position, isPlaying, speed, go, playOrPause, setSpeed };
}

/** Scrolls `box` until it shows `part`. Unlike `scrollIntoView`, it never scrolls the page. */
export function reveal(box: Element, part: Element): void {
  const [outer, inner] = [box.getBoundingClientRect(), part.getBoundingClientRect()];
  if (inner.bottom > outer.bottom) box.scrollTop += inner.bottom - outer.bottom;
  if (inner.top < outer.top) box.scrollTop += inner.top - outer.top;
}
