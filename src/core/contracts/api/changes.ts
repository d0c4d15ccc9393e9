/**
 * The format of `GET /backup?follow=true`, a backup that does not end. Archives store it.
 *
 *   {"kvnode":"changes","format":1,"group":"5f0c…"}
 *   {"reset":true}                            a base follows, unless the stream resumes
 *   {"key":"a","value":1,"version":"3.42"}    the lines of a backup (backup.ts)
 *   {"db":0,"key":"c","type":"hash","id":"H…","size":2,"version":"3.43"}
 *   {"flush":[0,3]}                           deletes all keys of these databases
 *   {"at":1700000000000,"position":"5f0c….43"}
 *
 * One small write may store hundreds of members again, or change one bit of a large string. Such
 * data has cheaper lines. Each replaces the earlier line of its ID and its part or piece:
 *
 *   {"in":"./H…","packed":"all","base64":"…"}   a small collection, as in packed-members.ts
 *   {"in":"./H…",…,"from":1700000000000}        the same, with TTLs that count from that time
 *   {"in":"L…","packed":"ends","base64":"…"}    a part of a list or stream, which may be empty
 *   {"in":"A…","piece":"0003","value":"…"}      a chunk of a large string (chunks.ts), or "base64"
 *   {"key":"d","pieces":20,"bytes":20000,"form":"string","id":"A…","version":"3.44"}
 *
 * The line of a key that exists ends with its version, and follows the lines of its members. Every
 * expiry has "unixMs", and its "ends" counts from 1970. An empty line only shows that the leader is
 * alive.
 */
export const CHANGES_FORMAT = 1;

export interface ChangesHead {
  readonly kvnode: "changes";
  readonly format: number;
  readonly group: string;
}

/** The lines before a mark are exactly a state that the group has committed. */
export interface Mark {
  /** A Unix time, by the leader's clock, at which that state was current. It never decreases. */
  readonly at: number;
  /** Where a reader resumes. */
  readonly position: string;
  /**
   * Set if the lines since the previous mark may have been committed at any time since that mark.
   * They may then have only the last version of each key.
   */
  readonly late?: true;
}

/** Starts the ID of a small collection. The dot says that its members are in order. */
export const PACKED_ID_PREFIX = "./";

export function isMarkLine(line: string): boolean {
  return line.startsWith('{"at":');
}

/** Returns the databases that a line empties, or undefined for any other kind of line. */
export function flushedBy(line: string): number[] | undefined {
  return line.startsWith('{"flush":') ? (JSON.parse(line) as { flush: number[] }).flush : undefined;
}

/** Returns the version in the line of a key, or undefined if the line deletes the key. */
export function versionIn(line: string): string | undefined {
  return /,"version":"([^"]+)"\}$/.exec(line.slice(-80))?.[1];
}
