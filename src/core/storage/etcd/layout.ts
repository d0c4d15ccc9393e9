/** The keys and values that a cluster has in etcd; see ../DESIGN.md. */

import { StorageError } from "../../contracts/interfaces/storage.ts";
import type { ClusterIdentity } from "../../contracts/protocol/assignment.ts";
import { FEATURE_LEVEL_MAX } from "../../contracts/protocol/protocol.ts";

/** The format of a store at this feature level. A controller refuses that of a level it lacks. */
export function formatAt(featureLevel: number): number {
  return featureLevel > 7 ? featureLevel - 6 : 1;
}

/** The value of the head key. A commit takes effect when it replaces this value. */
export interface Head {
  readonly format: number;
  readonly cluster: ClusterIdentity | undefined;
  /** The numbers of the log's first and last chunk. Both only increase. */
  readonly first: number;
  readonly last: number;
  /** The CRC-32 of those chunks, concatenated. */
  readonly checksum: number;
}

const EMPTY_HEAD: Head = { format: 1, cluster: undefined, first: 1, last: 0, checksum: 0 };

export class Layout {
  readonly prefix: string;
  readonly leader: string;
  readonly head: string;

  /** A cluster's name contains no slash, so no prefix contains another. */
  constructor(cluster: string) {
    this.prefix = `/kvnode/${cluster}/`;
    this.leader = `${this.prefix}leader`;
    this.head = `${this.prefix}head`;
  }

  /** The range of all standbys' keys. */
  get standbys() {
    return { from: `${this.prefix}standbys/`, to: `${this.prefix}standbys0` };
  }

  chunk(number: number): string {
    return `${this.prefix}log/${String(number).padStart(16, "0")}`;
  }

  /** Throws StorageError if the value is damaged or too new. */
  parseHead(text: string | undefined): Head {
    if (text === undefined) return EMPTY_HEAD;
    const head = this.parse<Head>(text);
    if (head.format > formatAt(FEATURE_LEVEL_MAX)) {
      throw new StorageError(
        `A newer kvnode wrote the keys under ${this.prefix} in etcd; upgrade this controller.`,
      );
    }
    if (!(head.format >= 1)) throw this.damaged();
    return head;
  }

  /** Throws StorageError if the value is not JSON. */
  parse<T>(text: string): T {
    try {
      return JSON.parse(text) ?? {};
    } catch {
      throw this.damaged();
    }
  }

  damaged(): StorageError {
    return new StorageError(
      `The keys under ${this.prefix} in etcd are damaged or were written by another program; ` +
        "restore the newest snapshot of etcd, or set CLUSTER to an unused name for a new cluster.",
    );
  }
}
