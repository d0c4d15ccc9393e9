/** What the file of the ledger (ledger.ts) holds, as JSON. */
import type { Dialect } from "../../redis-files/records.ts";
import type { Format } from "./found.ts";

export interface Contents {
  readonly version: 2;
  readonly dialect: Dialect;
  /** An RDB version that the original Redis, the writer of the loaded files, can read. */
  readonly loadedVersion?: number | undefined;
  /** Only from earlier releases: the Unix time at which the group clock read 0, for a migration. */
  readonly originMs?: number | undefined;
  /** The checksums of the files that kvnode has loaded or written. */
  readonly own: readonly string[];
  /**
   * The formats whose flag file ("these files have every write") may be trusted. The default is
   * all.
   */
  readonly complete?: readonly Format[];
  /**
   * The ID of the node's last run. `sequence` is that of the newest write in the run's last save.
   */
  readonly run?: string;
  readonly sequence?: number;
  /** Whether the last run ignored append-only files that another program had written. */
  readonly ignoresAof?: boolean;
  /** Whether the node has been a member of a group since it last started alone. */
  readonly wasMember?: boolean;
  /**
   * Whether the load that created this directory had no files to read, or only files that kvnode
   * had seen before.
   */
  readonly isReload?: boolean;
  /** Whether an earlier run, such as one of release 0.8, synced each write before its reply. */
  readonly syncsEachWrite?: boolean | undefined;
  readonly saving?: Saving | undefined;
}

/** A save that may have begun to rename its temporary files, recorded for crash recovery. */
interface Saving {
  readonly formats: readonly Format[];
  /** The checksums that the save has added. */
  readonly added: readonly string[];
  /** The manifest, and the files that its old or new version lists, relative to `dir`. */
  readonly manifest: string;
  readonly paths: readonly string[];
}
