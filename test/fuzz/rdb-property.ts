/** Damaged RDB files. Their checksum is zero, so that the parser itself must notice. */
import * as fc from "fast-check";
import { SAMPLES, sampleFile, withoutChecksum } from "../support/data/rdb-files.ts";

const FILES = SAMPLES.map((name) => withoutChecksum(sampleFile(name)));

/** Lengths of gigabytes and more, and a compressed string that claims them. */
const CLAIMS = ["80ffffffff", "807fffffff", "81ffffffffffffffff", "c301807fffffff00", "f0ffffff7f"];

interface Edit {
  readonly at: number;
  /** By default, as many as are inserted. */
  readonly removed: number | undefined;
  readonly inserted: Uint8Array;
}

const arbitraryEdit = fc.record<Edit>({
  at: fc.noBias(fc.nat(Math.max(...FILES.map(({ length }) => length)))),
  removed: fc.constantFrom(undefined, 0, 1, 4, 16),
  inserted: fc.oneof(
    fc.uint8Array({ maxLength: 4 }),
    // The types of keys.
    fc.nat(30).map((type) => Uint8Array.of(type)),
    fc.constantFrom(...CLAIMS).map((hex) => Buffer.from(hex, "hex")),
  ),
});

export const arbitraryEdits = fc.array(arbitraryEdit, { minLength: 1, maxLength: 3 });

export function edited(sample: Buffer, edits: readonly Edit[]): Buffer {
  return edits.reduce((bytes, { at, removed, inserted }) => {
    const start = at % Math.max(1, bytes.length);
    const end = start + (removed ?? inserted.length);
    return Buffer.concat([bytes.subarray(0, start), inserted, bytes.subarray(end)]);
  }, sample);
}

export const arbitraryRdb = fc
  .tuple(fc.constantFrom(...FILES), arbitraryEdits)
  .map(([sample, edits]) => edited(sample, edits));
