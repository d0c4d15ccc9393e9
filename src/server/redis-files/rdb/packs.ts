/** Decodes packs: the compact encodings, such as listpacks, that RDB stores as one string. */
import type { Cursor } from "./cursor.ts";
import { PACK_END } from "./format.ts";

/** The elements of a pack as byte strings. An integer becomes its decimal text. */
export type Elements = Generator<string, void>;
export type Unpack = (pack: Cursor) => Elements;

/** In a header, this count means that there are too many elements to count. */
export const UNCOUNTED = 0xffff;
/** In a ziplist or zipmap, the byte that announces a four-byte length. */
const LONG = 0xfe;

/** The size in bytes of each integer encoding, by its first byte. */
const LISTPACK_INTEGERS: Record<number, number> = { 241: 2, 242: 3, 243: 4, 244: 8 };
const ZIPLIST_INTEGERS: Record<number, number> = { 192: 2, 208: 4, 224: 8, 240: 3, 254: 1 };

export function* listpack(pack: Cursor): Elements {
  checkSize(pack);
  const count = pack.unsigned(2);
  let found = 0;
  for (let first = pack.byte(); first !== PACK_END; first = pack.byte(), found++) {
    const before = pack.left + 1;
    const element = listpackElement(pack, first);
    // Skip the element's trailing size, which has seven bits in each byte. Older servers may start
    // it with an extra zero byte.
    const groups = groupsOf(before - pack.left);
    pack.advance(pack.byte() === 0 ? groups : groups - 1);
    yield element;
  }
  checkEnd(pack, count === UNCOUNTED || count === found);
}

/** How many groups of seven bits the number needs. */
export function groupsOf(size: number): number {
  return Math.ceil((32 - Math.clz32(size)) / 7);
}

function listpackElement(pack: Cursor, first: number): string {
  if (first < 0x80) return String(first);
  if (first < 0xc0) return pack.text(first & 0x3f);
  if (first < 0xe0) return String((((first << 8) | pack.byte()) << 19) >> 19);
  if (first < 0xf0) return pack.text(((first & 0x0f) << 8) | pack.byte());
  if (first === 0xf0) return pack.text(pack.unsigned(4));
  return integer(pack, LISTPACK_INTEGERS[first]);
}

export function* ziplist(pack: Cursor): Elements {
  checkSize(pack);
  // Skip the offset of the last element. Like `back` below, it is only for walking backward.
  pack.advance(4);
  const count = pack.unsigned(2);
  let found = 0;
  for (let back = pack.byte(); back !== PACK_END; back = pack.byte(), found++) {
    if (back === LONG) pack.advance(4);
    const first = pack.byte();
    if (first < 0x40) yield pack.text(first);
    else if (first < 0x80) yield pack.text(((first & 0x3f) << 8) | pack.byte());
    else if (first === 0x80) yield pack.text(pack.bigEndian32());
    else if (first > 0xf0 && first < 0xfe) yield String(first - 0xf1);
    else yield integer(pack, ZIPLIST_INTEGERS[first]);
  }
  checkEnd(pack, count === UNCOUNTED || count === found);
}

export function* zipmap(pack: Cursor): Elements {
  const lengthOf = (first: number) => (first === LONG ? pack.unsigned(4) : first);
  const count = pack.byte();
  let found = 0;
  for (let first = pack.byte(); first !== PACK_END; first = pack.byte(), found++) {
    yield pack.text(lengthOf(first));
    const length = lengthOf(pack.byte());
    const unused = pack.byte();
    yield pack.text(length);
    pack.advance(unused);
  }
  checkEnd(pack, count >= LONG || count === found);
}

export function* intset(pack: Cursor): Elements {
  const width = pack.unsigned(4);
  const count = pack.unsigned(4);
  const size = [2, 4, 8].includes(width) ? width : undefined;
  for (let left = count; left > 0; left--) yield integer(pack, size);
  checkEnd(pack, true);
}

/** Returns the next element, and throws if the pack has no more. */
export function take(elements: Elements, pack: Cursor): string {
  const { value } = elements.next();
  if (value === undefined) throw pack.damaged("a packed value lacks an element");
  return value;
}

export function takeCount(elements: Elements, pack: Cursor): number {
  return toCount(take(elements, pack), pack);
}

export function toCount(element: string, pack: Cursor): number {
  const count = Number(element);
  if (!Number.isInteger(count) || count < 0) throw pack.damaged("a packed number is invalid");
  return count;
}

function integer(pack: Cursor, bytes: number | undefined): string {
  if (bytes === undefined) throw pack.damaged("an element has an unknown encoding");
  return pack.decimal(bytes);
}

function checkSize(pack: Cursor): void {
  if (pack.left !== pack.unsigned(4)) throw pack.damaged("a packed value has the wrong size");
}

function checkEnd(pack: Cursor, isCountRight: boolean): void {
  if (pack.left > 0 || !isCountRight) {
    throw pack.damaged("a packed value has the wrong number of elements");
  }
}
