/**
 * Decides whether a start keeps kvnode's data, loads Redis's files or refuses. It is a pure
 * function of what was found on disk, and implements the table in ../DESIGN.md.
 */
import type { Damage } from "#core/contracts/interfaces/storage.ts";
import type { Format } from "./found.ts";

export const FILE_STATES = ["own", "foreign", "ignored", "removed", "absent"] as const;
export type FileState = (typeof FILE_STATES)[number];

export interface FormatFacts {
  readonly state: FileState;
  /** Whether the files of this format that kvnode last loaded or wrote had every client write. */
  readonly covers: boolean;
}

export interface Facts extends Readonly<Record<Format, FormatFacts>> {
  /** The format that Redis would load, or "none" if it would not save by itself. */
  readonly persistence: Format | "none";
  /** The condition of kvnode's data directory. */
  readonly data: "none" | "intact" | Damage;
  /**
   * The operator's choice: `keep` keeps kvnode's data after a refused start, and `nosave` records a
   * SHUTDOWN NOSAVE.
   */
  readonly choice: "keep" | "nosave" | undefined;
  /**
   * Whether the append-only files end with the marker that kvnode appends once they are outdated.
   */
  readonly hasMarker: boolean;
  /** Whether kvnode saved the RDB file no earlier than the append-only files. */
  readonly isRdbLatest: boolean;
}

export type Reason = "foreign" | "removed" | "marked" | "damaged" | "unsaved";

export type Decision =
  | { readonly action: "keep" }
  /** Without a source, the node starts empty. */
  | { readonly action: "load"; readonly source: Format | undefined }
  | { readonly action: "refuse"; readonly reason: Reason };

const KEEP = { action: "keep" } as const;
const refuse = (reason: Reason) => ({ action: "refuse", reason }) as const;
const exists = ({ state }: FormatFacts) => state !== "removed" && state !== "absent";

export function currentFormat({ persistence, aof }: Facts): Format {
  return persistence === "aof" && aof.state !== "absent" ? "aof" : "rdb";
}

export function decide(facts: Facts): Decision {
  const decision = decideOnDisk(facts);
  if (facts.persistence !== "none" || decision.action === "load") return decision;
  // Without persistence, the node can't use the data directory. It can start only if the RDB file
  // has every write.
  return facts.rdb.covers ? load(facts, "rdb") : refuse("unsaved");
}

function decideOnDisk(facts: Facts): Decision {
  const { data, choice, rdb, aof } = facts;
  const format = currentFormat(facts);
  const [current, other] = format === "aof" ? [aof, rdb] : [rdb, aof];
  if (data === "none") return load(facts, format);
  if (data === "mismatch" && exists(current)) {
    return load(facts, facts.hasMarker && facts.isRdbLatest ? "rdb" : format);
  }
  if (data !== "intact") return refuse("damaged");
  if (choice === "keep") return KEEP;
  if (current.state === "ignored" && !current.covers) return refuse("foreign");
  if (choice === "nosave") return replace(facts);
  if (current.state === "foreign" || current.state === "ignored") {
    return current.covers || other.covers ? replace(facts) : refuse("foreign");
  }
  if (current.state === "removed") return current.covers ? replace(facts) : refuse("removed");
  if (current.covers) return KEEP;
  const hasOtherChanged = other.state === "foreign" || other.state === "removed";
  if (other.covers && hasOtherChanged) return replace(facts);
  return current.state === "absent" && other.state === "removed" ? refuse("removed") : KEEP;
}

/** Chooses which of Redis's files to load in place of an intact data directory. */
function replace(facts: Facts): Decision {
  const { rdb, aof, choice, hasMarker } = facts;
  const isRdbWanted = rdb.state === "foreign" || (choice === "nosave" && exists(rdb));
  const isAofUnusable = aof.state === "removed" || (aof.state === "own" && hasMarker);
  return load(facts, isRdbWanted && isAofUnusable ? "rdb" : currentFormat(facts));
}

function load(facts: Facts, format: Format): Decision {
  if (format === "aof" && facts.hasMarker) return refuse("marked");
  return { action: "load", source: exists(facts[format]) ? format : undefined };
}
