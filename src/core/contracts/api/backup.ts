/**
 * The backup format, which nodes write and `kvnode restore` reads. Each line is a JSON object.
 *
 *   {"kvnode":"backup","format":4,"made":"2026-01-31T12:00:00.000Z"}
 *   {"key":"a","value":1}             an entry; raw bytes use "base64" instead of "value"
 *   {"key":"b","value":2,"ends":9000} expires 9,000 ms after the backup started
 *   {"key":"a"}                       deleted during the backup
 *   {"db":3,"key":"a","value":1}      an entry of a database other than 0
 *   {"keyBase64":"/w==","db":0,…}     an entry or a collection with a binary key
 *   {"in":"H…","member":{"field":"f","value":"v"}}     a member of the collection with this ID
 *   {"in":"H…","member":{…},"ends":9000}               a field that expires
 *   {"in":"H…","removed":"Zg=="}                       its `shortName` in base64
 *   {"in":"L…","part":"ends","member":{…}}             a member that is stored with others
 *   {"in":"L…","replaces":"ends"}                      discards the members above of this part
 *   {"db":0,"key":"c","type":"hash","id":"H…"}         may have "ends", and a stream its history
 *   {"library":"a","base64":"IyE…"}   a function library's source; without one, it was deleted
 *   {"reset":true}                    discard all entries above
 *   {"moment":4000,"entries":3,"resets":1,"sha256":"…"}
 *
 * Entries appear in write order, and the last entry for a key wins. The file therefore represents
 * the state at one moment (here 4,000 ms after the start), even though writes continued. The
 * checksum in the last line covers all bytes before that line. While a worker receives a large
 * value, it sends spaces: after `{"in":`, or at the end of another line that is not a reset.
 *
 * If the backup was read from a leader, or from a restarted node whose clock lacks its downtime,
 * each "ends" is preceded by "unixMs", the same expiry as a Unix time, as PEXPIRETIME shows it.
 * Without that field, the Unix time is "made" plus "ends".
 *
 * Members come in any order, before or after their key, and list elements have a "position".
 * Members of an ID that no key has at the end are ignored.
 *
 * The formats 1 to 3 have only some of these kinds of line, so one reader serves all four.
 */
export const BACKUP_FORMAT = 4;

/** The response header that marks a backup as `partial`, also for a HEAD request. */
export const PARTIAL_HEADER = "x-kvnode-backup-partial";

/** The line that tells a backup's reader to discard all entries before it. */
export const RESET = '{"reset":true}';

export function isEntryLine(line: string): boolean {
  return (
    line.startsWith('{"key":') || line.startsWith('{"db":') || line.startsWith('{"keyBase64":')
  );
}

export function isMemberLine(line: string): boolean {
  return line.startsWith('{"in":');
}

export function isLibraryLine(line: string): boolean {
  return line.startsWith('{"library":');
}

export function isReplacingLine(line: string): boolean {
  return line.endsWith('"}') && /^\{"in":"(?:[^"\\]|\\.)*","replaces":/.test(line);
}

export interface BackupHead {
  readonly kvnode: "backup";
  readonly format: number;
  /** The start time by the node's clock. */
  readonly made: string;
  /** The backup was read without a leader, so it may lack acknowledged writes. */
  readonly stale?: true;
  /** A replica was in the middle of a catch-up, so the backup may hold parts of batches. */
  readonly partial?: true;
}

export interface BackupEnd {
  /** The moment that the backup represents, in ms after its start. */
  readonly moment: number;
  /** The number of resets, and of lines that start with "key". */
  readonly entries: number;
  /** The number of lines that start with "db" or "keyBase64". Like the next three, absent if 0. */
  readonly others?: number;
  /** The number of lines that start with "in", except those that `replaced` counts. */
  readonly members?: number;
  /** The number of lines with "replaces". */
  readonly replaced?: number;
  readonly libraries?: number;
  /** How many of the lines that `entries` counts are resets. */
  readonly resets: number;
  /** The hex checksum of all bytes before this line. */
  readonly sha256: string;
}
