/**
 * The backup format, which nodes write and `kvnode restore` reads. Each line is a JSON object.
 *
 *   {"kvnode":"backup","format":1,"made":"2026-01-31T12:00:00.000Z"}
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
 * If a leader was read, "unixMs" precedes each "ends": the same time as PEXPIRETIME shows it. Only
 * an export to an RDB file uses it, and earlier releases ignore it.
 *
 * Members come in any order, before or after their key, and a list's have a "position". Those of an
 * ID that no key has at the end are ignored.
 *
 * Format 2 adds the lines with "db" or "in". A store that has only strings in database 0 when the
 * backup starts declares format 1, which earlier releases read. If such a line follows after all,
 * they still refuse the backup before they write anything, because `entries` does not count it.
 * In the same way, 0.3 refuses a backup that has lines with "keyBase64", which `binary` counts,
 * or members of a stream with "group", which `groups` counts, 0.4 one with "replaces", and 0.5
 * one with a field that expires, which `expiring` counts. A store that has such fields when the
 * backup starts declares format 3. The same goes for 0.6 and function libraries: `libraries` counts
 * their lines, and a store that has any declares format 4.
 */
export const BACKUP_FORMAT = 4;

/** The format of a backup that has only strings in database 0. */
export const FIRST_BACKUP_FORMAT = 1;
export const COLLECTIONS_BACKUP_FORMAT = 2;
export const FIELD_TTLS_BACKUP_FORMAT = 3;

/** Tells the format in the response to a HEAD request too. */
export const FORMAT_HEADER = "x-kvnode-backup-format";

/** Present if the backup is `partial`, also in the response to a HEAD request. */
export const PARTIAL_HEADER = "x-kvnode-backup-partial";

/** This line invalidates all entries before it. */
export const RESET = '{"reset":true}';

export function isEntryLine(line: string): boolean {
  return line.startsWith('{"key":') || line.startsWith('{"db":') || isBinaryKeyLine(line);
}

export function isBinaryKeyLine(line: string): boolean {
  return line.startsWith('{"keyBase64":');
}

export function isMemberLine(line: string): boolean {
  return line.startsWith('{"in":');
}

export function isLibraryLine(line: string): boolean {
  return line.startsWith('{"library":');
}

export function isGroupLine(line: string): boolean {
  return /^\{"in":"(?:[^"\\]|\\.)*","member":\{"group":/.test(line);
}

export function isReplacingLine(line: string): boolean {
  return line.endsWith('"}') && /^\{"in":"(?:[^"\\]|\\.)*","replaces":/.test(line);
}

/** Of a member's lines, only these end with a number. */
export function isExpiringLine(line: string): boolean {
  return isMemberLine(line) && !line.endsWith("}}") && !line.endsWith('"}');
}

export interface BackupHead {
  readonly kvnode: "backup";
  readonly format: number;
  /** The start time by the node's clock, for information only. */
  readonly made: string;
  /** The backup was read without a leader, so it may lack acknowledged writes. */
  readonly stale?: true;
  /** A replica was in the middle of a catch-up, so the backup may hold parts of batches. */
  readonly partial?: true;
}

export interface BackupEnd {
  /** The moment that the backup represents, in ms after its start. */
  readonly moment: number;
  /** The number of lines between the first and the last, without those with "db" or "in". */
  readonly entries: number;
  /** The number of lines that start with "db". Absent if there are none. */
  readonly others?: number;
  /** The same for "keyBase64". */
  readonly binary?: number;
  /** The same for "in", without the group records of streams, which `groups` counts. */
  readonly members?: number;
  readonly groups?: number;
  /** The lines with "replaces", which `members` leaves out too. */
  readonly replaced?: number;
  /** The members with "ends", likewise. */
  readonly expiring?: number;
  readonly libraries?: number;
  /** How many of those lines are resets. */
  readonly resets: number;
  /** The hex checksum of all bytes before this line. */
  readonly sha256: string;
}
