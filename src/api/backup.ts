/**
 * A backup, as nodes write it and `kvnode restore` reads it: lines of JSON.
 *
 *   {"kvnode":"backup","format":1,"made":"2026-01-31T12:00:00.000Z"}
 *   {"key":"a","value":1}             an entry; raw bytes have "base64" in the place of "value"
 *   {"key":"b","value":2,"ends":9000} its time to live is over 9,000 ms after the backup began
 *   {"key":"a"}                       removed while the backup was made
 *   {"reset":true}                    what stands above counts no more
 *   {"moment":4000,"entries":3,"resets":1,"sha256":"…"}
 *
 * Entries come in the order in which they were written, and the last one of a key counts. So the
 * whole file is what stood at one moment, 4,000 ms after it began, though writes went on meanwhile.
 * The sum in the last line is over all bytes above it.
 */
export const BACKUP_FORMAT = 1;

export interface BackupHead {
  readonly kvnode: "backup";
  readonly format: number;
  /** When it began, by the node's clock; for people. */
  readonly made: string;
  /** Read without a leader: it may lack acknowledged writes. */
  readonly stale?: true;
}

export interface BackupEnd {
  /** In ms after it began. */
  readonly moment: number;
  /** Lines between the first and the last one. */
  readonly entries: number;
  /** How many of them say that what stands above counts no more. */
  readonly resets: number;
  /** In hex, of all bytes above this line. */
  readonly sha256: string;
}
