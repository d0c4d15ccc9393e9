/**
 * Reads parts of a large JSON string as Redis shows it, without its quotes and escapes. The text is
 * divided into pieces once, and a read decodes only those that it needs.
 */

import { fromByteString, utf8Length } from "#base/encoding/utf8.ts";
import { textIn } from "#base/encoding/value-bytes.ts";
import { countWhile } from "#base/structures/arrays.ts";
import { type Bytes, bytesOf, type Sliced, sliceOf } from "./value.ts";

/**
 * Where a piece starts: `textAt` in the stored JSON text, and `at` in the decoded contents. The
 * last piece is empty, and marks the end.
 */
export interface Piece {
  readonly textAt: number;
  readonly at: number;
}

const PIECE_BYTES = 4_096;
/**
 * Matches a place where the JSON text can be split safely: the start of an escape other than a low
 * surrogate, or the start of a character that is too far from any backslash to be in an escape.
 */
const BOUNDARY = /(?<!\\)\\(?!u[dD][c-fC-F])|(?<=[^\\]{6})[^\x80-\xbf]/g;

/**
 * Divides a JSON string, given as a byte string with its quotes, into pieces that can be decoded
 * separately.
 */
export function piecesOf(text: string): Piece[] {
  const pieces = [{ textAt: 1, at: 0 }];
  for (let textAt = 1, at = 0; textAt < text.length - 1;) {
    BOUNDARY.lastIndex = textAt + PIECE_BYTES;
    const end = BOUNDARY.exec(text)?.index ?? text.length - 1;
    at += decoded(text.slice(textAt, end)).length;
    textAt = end;
    pieces.push({ textAt, at });
  }
  return pieces;
}

/** The pieces of the JSON text of these contents. There are none if the contents are not text. */
export function asOnePiece(contents: string): Piece[] {
  const text = textIn(contents);
  if (text === undefined) return [];
  const end = { textAt: utf8Length(JSON.stringify(text)) - 1, at: contents.length };
  return [{ textAt: 1, at: 0 }, end];
}

export function contentsOf(text: Bytes, pieces: readonly Piece[]): Sliced {
  const pieceAt = (index: number) => pieces[Math.min(index, pieces.length - 1)] as Piece;
  const countUpTo = (at: number) => countWhile(pieces.length, (index) => pieceAt(index).at <= at);
  return {
    length: pieceAt(pieces.length).at,
    slice(from, to) {
      const [first, end] = [pieceAt(countUpTo(from) - 1), pieceAt(countUpTo(to - 1))];
      return decoded(sliceOf(text, first.textAt, end.textAt)).slice(from - first.at, to - first.at);
    },
  };
}

function decoded(text: string): string {
  try {
    return text.includes("\\") ? bytesOf({ value: `"${fromByteString(text)}"` }) : text;
  } catch {
    // The text is invalid JSON if an election that lost writes has left only some of the string's
    // chunks.
    return text;
  }
}
