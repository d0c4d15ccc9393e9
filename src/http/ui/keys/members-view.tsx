/** The members of a collection, a page at a time. */

import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { type CollectionType, DESCRIPTORS, hasScores } from "../../../base/collection-types.ts";
import { failureNote, type Note } from "../net/requests.ts";
import { Button } from "../parts/controls.tsx";
import { Table } from "../parts/layout.tsx";
import { Answer } from "../parts/note.tsx";
import { isAbsent } from "./entry.ts";
import { fromBase64, toHex } from "./hex.ts";
import { pathOfKey } from "./paths.ts";
import { usePlace } from "./place.ts";
import { Refresher } from "./refresher.ts";
import { shorten } from "./values.ts";

const PAGE_MEMBERS = 50;

export function MembersView(props: { readonly name: string; readonly version: string }) {
  /** The cursors that led to this page. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const after = cursors.at(-1);
  const { shown, failure } = usePage(props.name, props.version, after);
  if (shown === undefined) {
    return failure ? <Answer note={failure} /> : <p class="keys-empty">Loading …</p>;
  }
  const { type, size, offset, members, next } = shown.page;
  const columns = columnsOf(type);
  const headings = columns.map(({ heading }) => heading);
  const [first, last, total] = [offset + 1, offset + members.length, size].map((number) =>
    number.toLocaleString("en-US"),
  );
  return (
    <div class="keys-members">
      <Table
        key={shown.after}
        label="Members"
        headings={headings}
        class={`keys-by-${columns[0]?.form}`}
      >
        {members.map((member, at) => (
          <tr key={at}>
            {columns.map((column) => (
              <td key={column.field}>
                {cellOf(column.form === "position" ? offset + at : member[column.field])}
              </td>
            ))}
          </tr>
        ))}
      </Table>
      <Answer note={failure} />
      <div class="keys-line">
        <span class="hint keys-wide">
          {members.length === 0 ? "No members here." : `${first}–${last} of ${total}`}
        </span>
        <Button
          small
          disabled={after === undefined}
          onClick={() => setCursors(cursors.slice(0, -1))}
        >
          Previous
        </Button>
        <Button
          small
          disabled={next === null || shown.after !== after}
          onClick={() => next !== null && setCursors([...cursors, next])}
        >
          Next
        </Button>
      </div>
    </div>
  );
}

/** Reads the page again when the key's version changes. The last page stays until then. */
function usePage(key: string, version: string, after: string | undefined) {
  const { ask, reads, level } = usePlace();
  const [shown, setShown] = useState<{ page: MemberPage; after: string | undefined }>();
  const [failure, setFailure] = useState<Note>();
  const refresher = useMemo(() => {
    const query = `level=${level}&limit=${PAGE_MEMBERS}${after ? `&after=${after}` : ""}`;
    async function run(signal: AbortSignal) {
      const reply = await ask({ path: pathOfKey(reads, key, query), signal });
      if (signal.aborted) return;
      // If the key is gone or has become a value, the panel is about to show that.
      setFailure(reply.ok || isAbsent(reply) ? undefined : failureNote(reply));
      if (reply.body.members) setShown({ page: reply.body as unknown as MemberPage, after });
      return reply;
    }
    return new Refresher({ run, isLive: () => true });
  }, [ask, key, reads, level, after]);
  useLayoutEffect(() => () => refresher.stop(), [refresher]);
  useLayoutEffect(() => refresher.soon(), [refresher, version]);
  return { shown, failure };
}

type BytesJson = string | { readonly base64: string };

type MemberJson = Readonly<Record<string, BytesJson | BytesJson[] | number>>;

interface MemberPage {
  readonly type: CollectionType;
  readonly size: number;
  readonly offset: number;
  readonly members: readonly MemberJson[];
  readonly next: string | null;
}

/** Only the start of a member is laid out, so that a page of large ones stays quick. */
const CHARACTERS_MAX = 500;
const BYTES_MAX = 64;
const PAIRS_MAX = 20;

/** The part that orders the members comes first. */
function columnsOf(type: CollectionType) {
  const { name, value } = DESCRIPTORS[type];
  if (value === undefined) return [name];
  return hasScores(type) ? [value, name] : [name, value];
}

/** In a stream entry, names and values alternate. */
function cellOf(json: MemberJson[string] | undefined) {
  if (!Array.isArray(json)) return textOf(typeof json === "number" ? String(json) : json);
  return (
    <>
      {Array.from({ length: Math.min(json.length / 2, PAIRS_MAX) }, (_, at) => (
        <div key={at}>
          <span class="keys-field">{textOf(json[2 * at])}</span> {textOf(json[2 * at + 1])}
        </div>
      ))}
      {json.length > 2 * PAIRS_MAX && "…"}
    </>
  );
}

function textOf(json: BytesJson | undefined) {
  if (!json) return <i class="quiet">empty</i>;
  if (typeof json === "string") return shorten(json, CHARACTERS_MAX);
  const bytes = fromBase64(json.base64.slice(0, 2 * BYTES_MAX));
  const digits = toHex(bytes.subarray(0, BYTES_MAX)).replaceAll("\n", " ");
  return (
    <>
      <i class="quiet">hex</i> {bytes.length > BYTES_MAX ? `${digits} …` : digits}
    </>
  );
}
