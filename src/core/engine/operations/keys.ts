/** Operations on a key of any type. */

import { COUNT, constant, fields, oneOf } from "#base/encoding/codec.ts";
import { refusal } from "#base/errors.ts";
import {
  KEY_STATES,
  type KeyOperation,
  type KeyTest,
} from "../../contracts/requests/operations.ts";
import type { Version } from "../../entries/formats/version.ts";
import { absent, described, failed, OWN_VERSION, shown } from "../results.ts";
import { putAgain } from "../types/strings.ts";
import type { Item, View } from "../view.ts";
import { type Handlers, KEY, TTL, ttlCodec } from "./handler.ts";

export const KEY_HANDLERS: Handlers<KeyOperation> = {
  delete: {
    brief: true,
    run({ key }, view) {
      const stored = view.header(key);
      const result = absent(key);
      result.existed = view.live(stored) !== undefined;
      // An expired key gets a tombstone too: the next leader's clock may be behind and revive it.
      if (stored?.value !== undefined) view.delete(key);
      else if (stored !== undefined) result.tombstone = stored.clientVersion ?? OWN_VERSION;
      return result;
    },
    codec: fields({ do: constant("delete"), key: KEY }),
  },
  watch: {
    readOnly: true,
    run({ key }, view) {
      const item: (Item & Partial<Version>) | undefined = view.live(view.header(key));
      if (item === undefined) {
        if (view.written(key) === undefined) view.absentKeys?.watched(key);
        return absent(key);
      }
      const result = described(item, view);
      const { epoch, sequence } = item;
      const isInBatch = epoch === undefined || sequence === undefined;
      result.written = isInBatch ? OWN_VERSION : { epoch, sequence };
      return result;
    },
    codec: fields({ do: constant("watch"), key: KEY }),
  },
  renew: {
    brief: true,
    run({ key, ttlMs }, view) {
      const item = view.live(view.header(key));
      if (item === undefined) {
        throw refusal("not_found", "There is no such key, so its TTL cannot be renewed.", { key });
      }
      const as = { key, expiresAtMs: view.expiryOf(ttlMs), clientVersion: item.clientVersion };
      return shown(putAgain(view, item, as), view);
    },
    codec: {
      write(to, { key, ttlMs }) {
        KEY.write(to, key);
        TTL.write(to, ttlMs);
      },
      read: (from) => ({ do: "renew", key: KEY.read(from), ttlMs: TTL.read(from) ?? null }),
    },
  },
  test: {
    brief: true,
    readOnly: true,
    skips: ({ guards }, result) => (result.failed ? guards : 0),
    run(test, view) {
      const item = view.live(view.header(test.key));
      if (item === undefined ? test.is === "absent" : passes(test, item, view)) {
        return item === undefined ? absent(test.key) : described(item, view);
      }
      return failed(test.key, "skipped");
    },
    codec: fields({
      do: constant("test"),
      key: KEY,
      is: oneOf(KEY_STATES),
      ttlMs: ttlCodec([undefined, "ms", "unix", null]),
      guards: COUNT,
    }),
  },
};

function passes({ is, ttlMs = 0 }: KeyTest, { expiresAtMs }: Item, view: View): boolean {
  switch (is) {
    case "absent":
      return false;
    case "present":
      return true;
    case "endless":
      return expiresAtMs === undefined;
    case "ending":
      return expiresAtMs !== undefined;
    case "sooner":
      return (expiresAtMs ?? Infinity) < (view.expiryOf(ttlMs) ?? Infinity);
    case "later":
      return (expiresAtMs ?? Infinity) > (view.expiryOf(ttlMs) ?? Infinity);
  }
}
