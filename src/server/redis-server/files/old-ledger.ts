/** Converts a ledger of version 1, which release 0.8 wrote. The next update stores the result. */
import type { Contents } from "./ledger-contents.ts";

export interface OldContents extends Omit<Contents, "version"> {
  readonly version: 1;
  /** The checksums of the files that were last copied to a folder of originals. */
  readonly preserved: readonly string[];
}

export function fromOldLedger({ own, preserved, saving, ...rest }: OldContents): Contents {
  // That release did not count an RDB file as its own if it had loaded the append-only files.
  const isRdb = (checksum: string) => checksum.startsWith("rdb");
  return {
    ...rest,
    version: 2,
    own: own.some(isRdb) ? own : [...own, ...preserved.filter(isRdb)],
    saving: saving && { ...saving, added: [] },
    wasMember: false,
    // That release had no other mode, and a user may rely on it.
    syncsEachWrite: true,
  };
}
