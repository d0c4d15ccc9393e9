/** Unsaved edits. They outlive their panel, so that opening another key or view loses nothing. */

import { useState } from "preact/hooks";
import type { Reply } from "../net/reply.ts";
import type { Entry } from "./entry.ts";
import { usePlace } from "./place.ts";
import type { Typed } from "./typed.ts";

export interface Draft extends Typed {
  readonly key: string;
  /** What the user started from. Null for a key that did not exist. */
  readonly original: Entry | null;
  /** Empty to keep the key's TTL. */
  readonly ttl: string;
}

/** By database and key. The empty key, which is not valid, stands for the New key form. */
const drafts = new Map<string, Draft>();

/** The responses to New key, each kept until the key's own panel shows it. */
export const created = new Map<string, Reply>();

export function emptyDraft(key: string): Draft {
  return { key, original: null, as: "auto", text: "", ttl: "" };
}

export function useDraft(key: string): [Draft | undefined, (draft: Draft | undefined) => void] {
  const id = `${usePlace().database} ${key}`;
  const [draft, setDraft] = useState(drafts.get(id));
  const keep = (next: Draft | undefined) => {
    if (next === undefined) drafts.delete(id);
    else drafts.set(id, next);
    setDraft(next);
  };
  return [draft, keep];
}
