/** Writes of every type, with and without the optional fields of the header. */
import * as fc from "fast-check";
import type { DecodedWrite } from "#core/entries/formats/entry.ts";
import type { PresentValue } from "#core/entries/formats/value.ts";

const byteString = fc
  .oneof(
    fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
    fc.string({ unit: "binary", maxLength: 60 }).map((text) => Buffer.from(text)),
  )
  .map((bytes) => bytes.toString("latin1"));

export const arbitraryValue: fc.Arbitrary<PresentValue> = fc.oneof(
  fc.record({ value: fc.json({ stringUnit: "binary" }) }),
  fc.record({ value: byteString, type: fc.constantFrom("string", "bytes") }),
);

const header = fc.record({
  expiresAtMs: fc.option(fc.maxSafeNat(), { nil: undefined }),
  clientVersion: fc.option(
    fc.tuple(fc.nat(3), fc.nat()).map(([epoch, sequence]) => ({ epoch: epoch / 2, sequence })),
    { nil: undefined },
  ),
});

/** A write without its key. */
export const arbitraryBody: fc.Arbitrary<Omit<DecodedWrite, "key">> = fc.oneof(
  { weight: 1, arbitrary: fc.constant({ value: undefined }) },
  { weight: 5, arbitrary: fc.tuple(arbitraryValue, header).map(([a, b]) => ({ ...a, ...b })) },
);
