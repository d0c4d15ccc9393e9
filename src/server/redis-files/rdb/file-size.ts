/** Finds the size of a compressed RDB file by encoding its records, without keeping the bytes. */
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { MembersRecord, StringRecord } from "../records.ts";
import { RdbWriter } from "./write.ts";

export class RdbFileSize {
  #bytes = 0;
  readonly #writer = new RdbWriter({
    dialect: "redis",
    compresses: true,
    write: ({ length }) => {
      this.#bytes += length;
    },
  });

  add(record: StringRecord | MembersRecord): void {
    // The size of a large collection is not known yet, so each part counts as a collection.
    const whole = record.kind === "string" ? record : { ...record, isFirst: true, isLast: true };
    this.#writer.add(whole);
    if (this.#writer.isFull) runAtOnce(this.#writer.flush());
  }

  /** Returns the size in bytes. */
  end(): number {
    this.#writer.end();
    return this.#bytes;
  }
}
