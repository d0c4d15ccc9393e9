/** What a start of kvnode may do, judged only by what an operator can see. */
import { AOF, contentsOf, holds, type Name, RDB } from "./volumes.ts";

export interface Configuration {
  readonly appendOnly: boolean;
  readonly hasSaveRules: boolean;
}

/** How kvnode's last run with persistence ended. It is copied along with the volume. */
export interface LastRun {
  readonly data: readonly string[];
  readonly appendOnly: boolean;
  /** The files that certainly have all of `data`, and whether any can have it. */
  readonly savedIn: readonly Name[];
  readonly hasUnsavedWrites: boolean;
  /** Whether it ended with SHUTDOWN NOSAVE, without appendonly. */
  readonly isDiscarded: boolean;
  readonly contents: ReturnType<typeof contentsOf>;
}

export function persists({ appendOnly, hasSaveRules }: Configuration): boolean {
  return appendOnly || hasSaveRules;
}

export function allowedAtStart(directory: string, config: Configuration, last?: LastRun) {
  const contents = contentsOf(directory);
  const hasMarker = config.appendOnly && contents.hasMarker;
  // Redis would start empty without append-only files, and kvnode never loads marked ones.
  const mayLoadRdb = config.appendOnly && (!holds(directory, AOF) || (hasMarker && !!last));
  if (last === undefined) return { keep: false, load: true, refuse: hasMarker, mayLoadRdb };
  const name = config.appendOnly && (contents[AOF] ?? last.contents[AOF]) ? AOF : RDB;
  const isSame = (each: Name) => contents[each] === last.contents[each];
  const isSameFormat = config.appendOnly === last.appendOnly;
  // kvnode may have run beside these files without loading them.
  const wasUnused = name === AOF && !last.appendOnly;
  const keep =
    persists(config) &&
    !last.isDiscarded &&
    (isSame(name) || (!holds(directory, name) && wasUnused));
  const isRestart = keep && isSameFormat && isSame(RDB) && isSame(AOF);
  const isSettled = last.savedIn.includes(name) || (last.isDiscarded && !wasUnused);
  return {
    keep,
    load: !isRestart && (last.isDiscarded || !last.hasUnsavedWrites),
    refuse: !isRestart && (hasMarker || !isSettled),
    mayLoadRdb,
  };
}
