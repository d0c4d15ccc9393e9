/**
 * The backup format, which nodes write and `kvnode restore` reads. Each line is a JSON object.
 *
 *   {"kvnode":"backup","format":1,"made":"2026-01-31T12:00:00.000Z"}
 *   {"key":"a","value":1}             an entry; raw bytes use "base64" instead of "value"
 *   {"key":"b","value":2,"ends":9000} expires 9,000 ms after the backup started
 *   {"key":"a"}                       deleted during the backup
 *   {"reset":true}                    discard all entries above
 *   {"moment":4000,"entries":3,"resets":1,"sha256":"…"}
 *
 * Entries appear in write order, and the last entry for a key wins. The file therefore represents
 * the state at one moment (here 4,000 ms after the start), even though writes continued. The
 * checksum in the last line covers all bytes before that line.
 */
export const BACKUP_FORMAT = 1;

export interface BackupHead {
  readonly kvnode: "backup";
  readonly format: number;
  /** The start time by the node's clock, for information only. */
  readonly made: string;
  /** The backup was read without a leader, so it may lack acknowledged writes. */
  readonly stale?: true;
}

export interface BackupEnd {
  /** The moment that the backup represents, in ms after its start. */
  readonly moment: number;
  /** The number of lines between the first and the last. */
  readonly entries: number;
  /** How many of those lines are resets. */
  readonly resets: number;
  /** The hex checksum of all bytes before this line. */
  readonly sha256: string;
}
