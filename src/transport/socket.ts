/** What a link needs from its underlying socket, at either end. */
export interface Socket {
  readonly readyState: number;
  send(frame: Uint8Array<ArrayBuffer>): unknown;
  close(code: number, reason: string): void;
  terminate(): void;
}

/** Room for the largest value plus the rest of its message (a page, or part of a turn's writes). */
export const FRAME_BYTES_MAX = 96 * 1024 * 1024;
