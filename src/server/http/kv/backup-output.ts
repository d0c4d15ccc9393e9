/**
 * Sends the text of a backup, with its checksum and with keep-alives.
 *
 * A restore counts all lines and recognizes each by its first bytes, so the only keep-alive that
 * it ignores is a space within a line. The end of the last line is therefore held back until
 * more text follows.
 */

import { createHash } from "node:crypto";
import type { Clock } from "#base/clock.ts";
import {
  type BackupEnd,
  type BackupHead,
  isMemberLine,
  RESET,
} from "#core/contracts/api/backup.ts";

const KEEP_ALIVE_MS = 500;

const encoder = new TextEncoder();

export class BackupOutput {
  readonly #clock: Clock;
  readonly #checksum = createHash("sha256");
  #stream: ReadableStreamDefaultController<Uint8Array> | undefined;
  #held = "";
  #sentAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  start(stream: ReadableStreamDefaultController<Uint8Array>, head: BackupHead): void {
    this.#stream = stream;
    this.write(`${JSON.stringify(head)}\n`);
  }

  /** Sends whole lines, each ending with a line break, but holds back the end of the last one. */
  write(lines: string): void {
    const gap = lastGapIn(lines);
    if (gap === undefined) {
      this.#held += lines;
    } else {
      this.#send(this.#held + lines.slice(0, gap));
      this.#held = lines.slice(gap);
    }
  }

  /**
   * Sends a space if the client has waited for a while. Call it only when the source makes
   * progress, so that the client still notices a stuck backup.
   */
  keepAlive(): void {
    const isAwaited = (this.#stream?.desiredSize ?? 0) > 0;
    if (isAwaited && this.#clock.nowMs() - this.#sentAtMs >= KEEP_ALIVE_MS) this.#send(" ");
  }

  end(counts: Omit<BackupEnd, "sha256">): void {
    const end: BackupEnd = { ...counts, sha256: this.#checksum.update(this.#held).digest("hex") };
    this.#stream?.enqueue(encoder.encode(`${this.#held}${JSON.stringify(end)}\n`));
    this.#stream?.close();
  }

  abort(): void {
    // Passing a reason would make the runtime print a stack trace to the log.
    this.#stream?.error();
  }

  #send(text: string): void {
    const bytes = encoder.encode(text);
    this.#checksum.update(bytes);
    this.#stream?.enqueue(bytes);
    this.#sentAtMs = this.#clock.nowMs();
  }
}

/** Returns the last offset in these lines at which a restore ignores a keep-alive space. */
function lastGapIn(lines: string): number | undefined {
  for (let end = lines.length - 1; end > 0;) {
    const start = lines.lastIndexOf("\n", end - 1) + 1;
    const line = lines.slice(start, end);
    // In a member's line, use the position after the first colon, because a restore checks the
    // line's last bytes too. Skip a RESET line, which a restore compares as a whole.
    if (isMemberLine(line)) return lines.indexOf(":", start) + 1;
    if (line !== RESET) return end;
    end = start - 1;
  }
  return undefined;
}
