/** Reads a page of a collection, or of a stream's groups, consumers or pending entries. */

import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { readMs } from "#base/text/duration.ts";
import { failureNote, type Note } from "../net/requests.ts";
import { isAbsent } from "./entry.ts";
import { pathOfKey } from "./paths.ts";
import { usePlace } from "./place.ts";
import { pauseAfterSearch, Refresher } from "./refresher.ts";

const PAGE_MEMBERS = 50;

export type BytesJson = string | { readonly base64: string };

export type Member = Readonly<Record<string, BytesJson | BytesJson[] | number>>;

export interface Paging {
  readonly contains: string;
  readonly isReversed: boolean;
  /**
   * Set by the Last button. The pages are then read in the opposite direction, and each is
   * reversed.
   */
  readonly isFromEnd: boolean;
  /** The cursors that led to this page. */
  readonly cursors: readonly string[];
}

interface Response {
  readonly size: number;
  readonly total?: number;
  readonly offset: number;
  readonly members?: readonly Member[];
  readonly next: string | null;
}

export interface Page {
  readonly paging: Paging;
  readonly total: number;
  /**
   * Each member has an `index`. A field's TTL is `expiresAt`, on the clock of `performance.now()`.
   */
  readonly members: readonly Member[];
  readonly next: string | null;
}

/**
 * Loads a page of members, and reloads it when the key's version changes. The previous page stays
 * visible in the meantime.
 */
export function usePage(key: string, version: string, partQuery: string, paging: Paging) {
  const { ask, reads, level } = usePlace();
  const [page, setPage] = useState<Page>();
  const [failure, setFailure] = useState<Note>();
  const refresher = useMemo(() => {
    const { contains, isReversed, isFromEnd, cursors } = paging;
    const query = new URLSearchParams(`level=${level}&${partQuery}`);
    if (contains !== "") query.set("contains", contains);
    if (isReversed !== isFromEnd) query.set("reverse", "true");
    async function run(signal: AbortSignal) {
      const members: Member[] = [];
      for (let after = cursors.at(-1); ;) {
        const range = `limit=${PAGE_MEMBERS - members.length}${after ? `&after=${after}` : ""}`;
        const reply = await ask({ path: pathOfKey(reads, key, `${query}&${range}`), signal });
        if (signal.aborted) return;
        // If the key is gone or has become a value, the panel is about to show that.
        setFailure(reply.ok || isAbsent(reply) ? undefined : failureNote(reply));
        const body = reply.body as unknown as Response;
        if (body.members === undefined) return reply;
        const { size, total = size, offset, next } = body;
        for (const [at, one] of body.members.entries()) {
          const expiry = one.ttl && { expiresAt: performance.now() + (readMs(one.ttl) ?? 0) };
          members.push({ index: offset + at, ...one, ...(expiry || {}) });
        }
        // One request searches only a part of a large collection.
        if (contains === "" || next === null || members.length === PAGE_MEMBERS) {
          setPage({ paging, total, members: isFromEnd ? members.reverse() : members, next });
          return reply;
        }
        after = next;
      }
    }
    return new Refresher({
      run,
      isLive: () => true,
      ...(contains && { pauseMs: pauseAfterSearch }),
    });
  }, [ask, key, reads, level, partQuery, paging]);
  useLayoutEffect(() => () => refresher.stop(), [refresher]);
  useLayoutEffect(() => refresher.soon(), [refresher, version]);
  return { page, failure };
}
