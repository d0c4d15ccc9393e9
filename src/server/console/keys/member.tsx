/** Shows a collection's member: its start in a table cell, and all of it in a dialog. */

import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { Button } from "../parts/controls.tsx";
import { toHex } from "./hex.ts";
import type { BytesJson, Member } from "./use-page.ts";
import { ValueView } from "./value-view.tsx";
import { type Plain, shorten } from "./values.ts";

/** Only the start of a member is laid out, so that a page of large ones stays quick. */
const CHARACTERS_MAX = 200;
const BYTES_MAX = 64;
const PAIRS_MAX = 20;

/** Headings by the field of a member that they show. */
export type Columns = Readonly<Record<string, string>>;

interface DialogProps {
  readonly member: Member;
  readonly columns: Columns;
  readonly onClose: () => void;
}

/**
 * Shows the member as it was when the dialog opened, because a queue may remove it at any moment.
 */
export function MemberDialog({ member, columns, onClose }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const [most, setMost] = useState(PAIRS_MAX);
  const parts = useMemo(
    () =>
      Object.entries(columns).flatMap(([field, heading]) => {
        const json = member[field] ?? "deleted";
        const pairs = Array.isArray(json) ? pairsOf(json) : [[heading, json] as const];
        return pairs.map(([name, value]) => ({ name, value: plainOf(value) }));
      }),
    [member, columns],
  );
  return (
    <dialog ref={dialog} class="keys-member" aria-label="Member" onClose={onClose}>
      <form method="dialog" class="line keys-panel-head">
        <h2>Member</h2>
        <Button small>Close</Button>
      </form>
      {parts.slice(0, most).map(({ name, value }, at) => (
        <div key={at}>
          <h3 class="hint">{textOf(name)}</h3>
          <ValueView value={value} label={typeof name === "string" ? name : "Value"} breaksLines />
        </div>
      ))}
      {parts.length > most && (
        <Button small onClick={() => setMost(2 * most)}>
          Show more fields
        </Button>
      )}
    </dialog>
  );
}

function plainOf(json: BytesJson | number): Plain {
  if (typeof json === "object") return { type: "bytes", bytes: Uint8Array.fromBase64(json.base64) };
  return { type: "string", text: String(json) };
}

/** In a stream entry, names and values alternate. */
function pairsOf(fields: readonly BytesJson[]) {
  return fields.flatMap((name, at) => (at % 2 ? [] : [[name, fields[at + 1] ?? ""] as const]));
}

export function cellOf(json: Member[string]) {
  if (!Array.isArray(json)) return textOf(typeof json === "number" ? String(json) : json);
  return (
    <>
      {pairsOf(json.slice(0, 2 * PAIRS_MAX)).map(([name, value], at) => (
        <div key={at}>
          <span class="keys-field">{textOf(name)}</span> {textOf(value)}
        </div>
      ))}
      {json.length > 2 * PAIRS_MAX && "…"}
    </>
  );
}

function textOf(json: BytesJson) {
  if (!json) return <i class="quiet">empty</i>;
  if (typeof json === "string") return shorten(json, CHARACTERS_MAX);
  const bytes = Uint8Array.fromBase64(json.base64.slice(0, 2 * BYTES_MAX));
  const digits = toHex(bytes.subarray(0, BYTES_MAX)).replaceAll("\n", " ");
  return (
    <>
      <i class="quiet">hex</i> {bytes.length > BYTES_MAX ? `${digits} …` : digits}
    </>
  );
}
