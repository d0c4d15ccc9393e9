/** Follows the leader from stream to stream, and adds the lines to a generation. */
import { RESET } from "#core/contracts/api/backup.ts";
import { isMarkLine, type Mark } from "#core/contracts/api/changes.ts";
import { printNote } from "../io/output.ts";
import { isUnreachable } from "../nodes/errors.ts";
import type { GenerationWriter } from "./generation-writer.ts";
import type { LeaderStream } from "./leader-changes.ts";
import type { SegmentQueue } from "./segment-queue.ts";

const RETRY_MS = 200;

export interface FollowerParts {
  open(after: Mark | undefined): Promise<LeaderStream>;
  beginGeneration(): GenerationWriter;
  readonly queue: SegmentQueue;
}

export class Follower {
  /** Undefined until the first base begins. */
  writer: GenerationWriter | undefined;
  readonly #parts: FollowerParts;
  /** The time of the last mark before `writer`'s, which no later mark may precede. */
  #earlierAt: number | undefined;
  #isEnded = false;

  constructor(parts: FollowerParts, earlierAt: number | undefined, writer?: GenerationWriter) {
    this.#parts = parts;
    this.#earlierAt = earlierAt;
    this.writer = writer;
  }

  /** Rejects for an error that another attempt would not cure. */
  async run(): Promise<void> {
    for (let hasSaid = false; !this.#isEnded; await Bun.sleep(RETRY_MS)) {
      try {
        const stream = await this.#parts.open(this.writer?.rewind());
        if (hasSaid && !this.#isEnded) printNote("Reached the leader.");
        hasSaid = false;
        await this.#read(stream);
      } catch (error) {
        if (!isUnreachable(error)) throw error;
        if (!hasSaid && !this.#isEnded) printNote(`${(error as Error).message} Trying again.`);
        hasSaid = true;
      }
    }
  }

  /** Stores what has arrived, and takes no more lines. */
  end(how: "stopped" | "closed"): void {
    this.#isEnded = true;
    this.writer?.cut(how);
  }

  async #read({ lines: portions }: LeaderStream): Promise<void> {
    const { queue, beginGeneration } = this.#parts;
    for await (const lines of portions) {
      if (this.#isEnded) return;
      for (const line of lines) {
        if (line === RESET) {
          this.#earlierAt = this.writer?.last?.at ?? this.#earlierAt;
          this.writer?.cut("closed");
          this.writer = beginGeneration();
        } else if (line !== "") this.writer?.add(this.#inOrder(line));
      }
      if (queue.isFull) await queue.drained();
    }
  }

  /** A new base from a leader whose clock is behind would otherwise hide the times before it. */
  #inOrder(line: string): string {
    if (this.#earlierAt === undefined || !isMarkLine(line)) return line;
    const { at, position } = JSON.parse(line) as Mark;
    if (at < this.#earlierAt) return JSON.stringify({ at: this.#earlierAt, position, late: true });
    this.#earlierAt = undefined;
    return line;
  }
}
