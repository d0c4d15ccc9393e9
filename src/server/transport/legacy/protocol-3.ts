/** Entries in frames of protocol 3, which releases 0.1 and 0.2 speak. */
import { type Codec, FrameError } from "#base/codec.ts";
import type { Entry } from "#core/entries/entry.ts";
import { fromSealed, sealedValueOf } from "#core/entries/legacy/sealed-value.ts";

export const SEALED_ENTRY: Codec<Entry> = {
  write(to, entry) {
    const value = sealedValueOf(entry);
    to.epoch(entry.epoch);
    to.count(entry.sequence);
    to.text(entry.key);
    to.flag(value !== undefined);
    if (value !== undefined) {
      to.text(value);
    }
  },
  read(from) {
    const epoch = from.epoch();
    const sequence = from.count();
    const key = from.text();
    const value = from.flag() ? from.text() : undefined;
    try {
      return fromSealed({ key, value, epoch, sequence });
    } catch {
      throw new FrameError("a sealed value is malformed");
    }
  },
};
