/** Operations on whole values: what Redis calls strings, and any JSON over HTTP. */

import { BYTE_STRING, COUNT, constant, FLAG, fields } from "#base/encoding/codec.ts";
import type { StringOperation } from "../../contracts/requests/operations.ts";
import { checkValueBytes } from "../../contracts/requests/transaction.ts";
import { bytesOf, isCollection, sliceOf } from "../../entries/formats/value.ts";
import { absent, described, failed, shown } from "../results.ts";
import { bytesOfItem, StringValue } from "../types/strings.ts";
import type { Item } from "../view.ts";
import { type Handlers, KEY, NEW_VALUE, TTL, VALUE } from "./handler.ts";

export const STRING_HANDLERS: Handlers<StringOperation> = {
  get: {
    readOnly: true,
    skips: ({ guards = 0 }, { type }) => (isCollection(type) ? guards : 0),
    run({ key }, view) {
      const item = view.get(key);
      if (item === undefined) return absent(key);
      view.touch(item);
      return shown(item, view);
    },
    codec: {
      write(to, { key, guards = 0 }) {
        KEY.write(to, key);
        to.byte(guards);
      },
      read: (from) => ({ do: "get", key: KEY.read(from), guards: from.byte() || undefined }),
    },
  },
  put: {
    brief: true,
    isBlind: ({ keepsTtl }) => !keepsTtl,
    run(put, view) {
      const { key, ttlMs, keepsTtl } = put;
      const expiresAtMs = keepsTtl
        ? view.live(view.header(key))?.expiresAtMs
        : view.expiryOf(ttlMs);
      return described(view.put(key, put, expiresAtMs), view);
    },
    codec: {
      write(to, put) {
        KEY.write(to, put.key);
        NEW_VALUE.write(to, put);
        TTL.write(to, put.ttlMs);
        to.flag(put.keepsTtl === true);
      },
      read(from) {
        const key = KEY.read(from);
        const { value, type } = NEW_VALUE.read(from);
        return { do: "put", key, value, type, ttlMs: TTL.read(from), keepsTtl: from.flag() };
      },
    },
  },
  append: {
    run(append, view) {
      const { key, bytesMax } = append;
      if (isCollection(view.header(key)?.type) && view.has(key)) return failed(key, "wrong type");
      const string = new StringValue(view, key);
      const added = bytesOf(append);
      checkValueBytes(string.bytes.length + added.length, bytesMax);
      string.write(string.bytes.length, added);
      const result = described(view.header(key) as Item, view);
      result.value = String(string.bytes.length);
      return result;
    },
    codec: {
      write(to, append) {
        KEY.write(to, append.key);
        VALUE.write(to, append);
        to.count(append.bytesMax);
      },
      read: (from) => ({
        do: "append",
        key: KEY.read(from),
        ...VALUE.read(from),
        bytesMax: from.count(),
      }),
    },
  },
  compare: {
    readOnly: true,
    skips: ({ guards }, result) => (result.failed ? guards : 0),
    run({ key, value, equal }, view) {
      const item = view.live(view.header(key));
      if (isCollection(item?.type)) return failed(key, "wrong type");
      const bytes = item && bytesOfItem(view, item);
      view.work.scanned(value.length);
      const isEqual = bytes?.length === value.length && sliceOf(bytes, 0, bytes.length) === value;
      return isEqual === equal ? absent(key) : failed(key, "skipped");
    },
    codec: fields({
      do: constant("compare"),
      key: KEY,
      value: BYTE_STRING,
      type: constant("string"),
      equal: FLAG,
      guards: COUNT,
    }),
  },
};
