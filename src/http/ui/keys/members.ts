/** A page of a collection's members as the rows of a table. */
import type { CollectionKind } from "../../../base/collection-words.ts";
import { fromBase64, toHex } from "./hex.ts";
import { shorten } from "./wording.ts";

type BytesJson = string | { readonly base64: string };

interface Member {
  readonly field?: BytesJson;
  readonly value?: BytesJson;
  readonly member?: BytesJson;
  readonly score?: number | string;
  readonly id?: string;
  readonly fields?: readonly BytesJson[];
}

export interface MemberPage {
  readonly type: CollectionKind;
  readonly size: number;
  readonly offset: number;
  readonly members: readonly Member[];
  readonly next: string | null;
}

export const HEADINGS: Readonly<Record<CollectionKind, readonly string[]>> = {
  hash: ["Field", "Value"],
  set: ["Member"],
  zset: ["Score", "Member"],
  list: ["Index", "Value"],
  stream: ["ID", "Fields"],
};

/** A text, or with `isHex` the digits of bytes that are not text. */
export interface Piece {
  readonly text: string;
  readonly isHex: boolean;
}

/** A cell has one piece, except that a stream entry's names and values alternate. */
export type Cell = readonly Piece[];

/** Only the start of a member is laid out, so that a page of large ones stays quick. */
const CHARACTERS_MAX = 500;
const BYTES_MAX = 64;
export const PIECES_MAX = 40;

/** The cells of the member with this rank, one for each of the type's headings. */
export function cellsOf(type: CollectionKind, member: Member, rank: number): Cell[] {
  const cells = (...texts: (BytesJson | undefined)[]) => texts.map((text) => [pieceOf(text)]);
  switch (type) {
    case "hash":
      return cells(member.field, member.value);
    case "set":
      return cells(member.member);
    case "zset":
      return cells(String(member.score), member.member);
    case "list":
      return cells(String(rank), member.value);
    case "stream":
      return [...cells(member.id), (member.fields ?? []).slice(0, PIECES_MAX + 1).map(pieceOf)];
  }
}

function pieceOf(json: BytesJson = ""): Piece {
  if (typeof json === "string") return { text: shorten(json, CHARACTERS_MAX), isHex: false };
  const bytes = fromBase64(json.base64.slice(0, 2 * BYTES_MAX));
  const digits = toHex(bytes.subarray(0, BYTES_MAX)).replaceAll("\n", " ");
  return { text: bytes.length > BYTES_MAX ? `${digits} …` : digits, isHex: true };
}
