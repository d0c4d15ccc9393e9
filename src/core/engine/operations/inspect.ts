/** Reads a fact about a string, or a part of it, without copying the rest. */

import { constant, fields, NUMBER, oneOf, optional } from "#base/encoding/codec.ts";
import type { ReadSource } from "../../contracts/interfaces/proposer.ts";
import {
  FACTS,
  type Inspect,
  type Operation,
  type OperationResult,
} from "../../contracts/requests/operations.ts";
import { memoryOfMembers } from "../../entries/collections/metadata.ts";
import { bodyLength } from "../../entries/formats/body.ts";
import { CHUNKED_ABOVE, headerOf } from "../../entries/formats/chunks.ts";
import type { EntryHeader } from "../../entries/formats/entry.ts";
import { type Bytes, bytesOf, isCollection, sliceOf } from "../../entries/formats/value.ts";
import { absent, shown } from "../results.ts";
import { bytesOfItem, jsonBytesOf } from "../types/strings.ts";
import { type Item, View } from "../view.ts";
import { type Handlers, KEY } from "./handler.ts";

export const INSPECT_HANDLERS: Handlers<Inspect> = {
  inspect: {
    readOnly: true,
    run(inspect, view) {
      // As in Redis, reading a key's type, TTL or size is no use of the key for eviction. A tool
      // that scans all keys would otherwise make them all look hot.
      const isUse = view.inspectsAsUse || inspect.fact === "length" || inspect.fact === "range";
      const item = view.live(view.header(inspect.key, isUse));
      if (item === undefined) return absent(inspect.key);
      const result = shown(item, view);
      if (isCollection(item.type)) return result;
      const isAsShown = inspect.fact === "type" && inspect.start !== undefined;
      const stored = isAsShown ? asShown(item, view) : item;
      result.value = factOf(inspect, stored, () => bytesOfItem(view, item));
      result.type = "string";
      view.work.touched(result.value.length);
      return result;
    },
    codec: fields({
      do: constant("inspect"),
      key: KEY,
      fact: oneOf(FACTS),
      start: optional(NUMBER),
      end: optional(NUMBER),
    }),
  },
};

/** Runs `inspect` operations against a local replica. */
export function inspectAt(operations: readonly Inspect[], source: ReadSource): OperationResult[] {
  const view = new View(source);
  view.inspectsAsUse = true;
  return operations.map((inspect) => {
    view.checked.reset(inspect.key);
    return INSPECT_HANDLERS.inspect.run(inspect, view);
  });
}

/**
 * For an `inspect` that was run as a `get`, reduces the whole value to the requested fact. Returns
 * the result of any other operation unchanged.
 */
export function narrowed<Found extends Partial<OperationResult>>(
  operation: Operation,
  found: Found,
): Found {
  const { value, type } = found;
  if (operation.do !== "inspect" || value === undefined || isCollection(type)) return found;
  const whole = { key: operation.key, value, type };
  return { ...found, value: factOf(operation, whole, () => bytesOf(whole)), type: "string" };
}

/** Gives the header of a large Redis string the type and size that the value has over HTTP. */
function asShown(item: Item, view: View): EntryHeader {
  const header = headerOf(item);
  if (header.type !== "string" || (header.valueBytes ?? 0) <= CHUNKED_ABOVE) return item;
  const valueBytes = jsonBytesOf(view, item);
  return valueBytes === undefined
    ? { ...header, type: "bytes" }
    : { ...header, type: undefined, valueBytes };
}

function factOf(inspect: Inspect, stored: EntryHeader, read: () => Bytes): string {
  const { fact, start = 0, end = -1 } = inspect;
  if (fact === "type") {
    const { type = "json", valueBytes = 0 } = headerOf(stored);
    return valueBytes > CHUNKED_ABOVE ? `${type} ${valueBytes}` : "";
  }
  if (fact === "size" && stored.type === "chunks") {
    return String(memoryOfMembers(stored.value as string));
  }
  if (fact === "size") {
    const { key, value, type, valueBytes = 0 } = stored;
    return String(bodyLength({ key, value, type }) - bodyLength({ key, value: "" }) + valueBytes);
  }
  const bytes = read();
  const { length } = bytes;
  if (fact === "length") return String(length);
  const placeOf = (offset: number) => (offset < 0 ? Math.max(0, length + offset) : offset);
  const [from, to] = [placeOf(start), Math.min(length, placeOf(end) + 1)];
  // Without the second test, two offsets before the start would both select the first byte.
  if (from >= to || (end < start && start < 0)) return "";
  return sliceOf(bytes, from, to);
}
