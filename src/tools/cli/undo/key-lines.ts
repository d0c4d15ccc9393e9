/** Picks the lines of a few keys from millions, without parsing the others. */
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { memberTexts } from "#base/encoding/json-text.ts";

export interface Place {
  readonly db: number;
  /** The key as a byte string, by which keys are sorted. */
  readonly name: string;
}

const TEXT_KEY = /^\{(?:"db":(\d+),)?"key":"([^"\\]*(?:\\.[^"\\]*)*)"/;
const BINARY_KEY = /^\{"keyBase64":"([^"]*)","db":(\d+)/;
const OWNER = /^\{"in":("[^"\\]*(?:\\.[^"\\]*)*")/;

/** Returns undefined unless this is the line of a key. */
export function placeIn(line: string): Place | undefined {
  const text = TEXT_KEY.exec(line);
  if (text !== null) {
    const key = text[2] as string;
    const name = bytesOfKey(key.includes("\\") ? JSON.parse(`"${key}"`) : key);
    return { db: Number(text[1] ?? 0), name };
  }
  const binary = BINARY_KEY.exec(line);
  return binary === null ? undefined : { db: Number(binary[2]), name: atob(binary[1] as string) };
}

/** In the line of a key whose contents are in other lines, the ID that those have, as JSON. */
export function idIn(line: string): string | undefined {
  return line.includes('"id":"') ? memberTexts(line).get("id") : undefined;
}

/** The ID that any line refers to, as JSON. */
export function ownerOf(line: string): string | undefined {
  return OWNER.exec(line)?.[1] ?? idIn(line);
}

const SIEVE_BITS = 2 ** 26;

/** A set of texts in 8 MiB. It may claim to have a text that was never added. */
export class Sieve {
  #bits: Uint8Array | undefined;

  get isEmpty(): boolean {
    return this.#bits === undefined;
  }

  add(text: string): void {
    const bit = bitOf(text);
    this.#bits ??= new Uint8Array(SIEVE_BITS / 8);
    this.#bits[bit >> 3] = (this.#bits[bit >> 3] as number) | (1 << (bit & 7));
  }

  mayHave(text: string): boolean {
    if (this.#bits === undefined) return false;
    const bit = bitOf(text);
    return ((this.#bits[bit >> 3] as number) & (1 << (bit & 7))) !== 0;
  }
}

function bitOf(text: string): number {
  return Bun.hash.xxHash32(text) % SIEVE_BITS;
}
