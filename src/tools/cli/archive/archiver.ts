/** Decides when segments are cut, new bases begin, and old generations go; see DESIGN.md. */
import type { Mark } from "#core/contracts/api/changes.ts";
import { count, printNote } from "../io/output.ts";
import { asFailure } from "../nodes/errors.ts";
import { isRestorable } from "./archive.ts";
import type { Catalog, Generation } from "./catalog.ts";
import { Follower, type FollowerParts } from "./follower.ts";
import { GenerationWriter } from "./generation-writer.ts";
import type { LeaderStream } from "./leader-changes.ts";
import { prune } from "./retention.ts";
import { SEGMENT_MS } from "./segment.ts";
import { SegmentQueue } from "./segment-queue.ts";
import { DAY_MS, showTime } from "./times.ts";

/** How often `tick` must be called. */
export const TICK_MS = 250;
/** A writer that may be running gets this long to store its next segment, and so to stay. */
const YIELD_MS = SEGMENT_MS + 2_000;
const PRUNE_EVERY_MS = 3_600_000;

type Open = (group: string | undefined, after: Mark | undefined) => Promise<LeaderStream>;

export class Archiver {
  readonly failure: Promise<never>;
  readonly #catalog: Catalog;
  readonly #keepMs: number;
  readonly #queue: SegmentQueue;
  readonly #parts: FollowerParts;
  readonly #failure = Promise.withResolvers<never>();
  /** Resolves once the leader has shown that this is the archive of its group. */
  readonly #isOfGroup = Promise.withResolvers<void>();
  #group: string | undefined;
  #lastNumber: number;
  #current: Follower;
  /** Takes the next base, while `#current` goes on, so that a new base leaves no gap. */
  #next: Follower | undefined;
  #announced: GenerationWriter | undefined;
  /** A file of its generation has disappeared, so that its later ones are of no use. */
  #broken: GenerationWriter | undefined;
  #cutAtMs = performance.now();
  #pruneAtMs = 0;
  #hasLeader = false;
  #isStopped = false;

  constructor(catalog: Catalog, openChanges: Open, keepMs: number) {
    const { generations } = catalog;
    this.#catalog = catalog;
    this.#keepMs = keepMs;
    this.#group = catalog.group;
    this.#lastNumber = generations.at(-1)?.number ?? 0;
    const newest = generations.findLast(isRestorable);
    const open = generations.filter((it) => it === newest || it === generations.at(-1));
    const mayBeRunning = open.some(({ header }) => header?.end === undefined);
    const ready = this.#isOfGroup.promise.then(() => Bun.sleep(mayBeRunning ? YIELD_MS : 0));
    const queue = new SegmentQueue(catalog, ready);
    this.#queue = queue;
    this.failure = Promise.race([queue.failure, this.#failure.promise]);
    this.#parts = {
      queue,
      open: async (after) => {
        const stream = await openChanges(this.#group, after);
        this.#group = stream.group;
        this.#hasLeader = true;
        this.#isOfGroup.resolve();
        return stream;
      },
      beginGeneration: () => {
        printNote(`Saving a base as generation ${++this.#lastNumber}.`);
        return GenerationWriter.begin(this.#lastNumber, this.#group as string, queue.enqueue);
      },
    };
    let resumed: GenerationWriter | undefined;
    for (const generation of open) {
      const writer = this.#continuing(generation);
      if (generation === newest && isWhole(generation)) resumed = writer;
      else writer?.cut("closed");
    }
    this.#current = this.#started(new Follower(this.#parts, newest?.header.last.mark.at, resumed));
  }

  /** Another writer of the generation would create the same next segment, so one of them stops. */
  #continuing({ header, segments }: Generation): GenerationWriter | undefined {
    if (header === undefined || header.end === "closed") return undefined;
    const segment = (segments.at(-1) as number) + 1;
    return new GenerationWriter({ ...header, segment }, this.#queue.enqueue);
  }

  #started(follower: Follower): Follower {
    // If the node has come back as another group, the lines so far may be the only copy.
    follower.run().catch((error) => this.stop().then(() => this.#failure.reject(error)));
    return follower;
  }

  tick(): void {
    if (this.#isStopped) return;
    const nowMs = performance.now();
    this.#choose();
    if (nowMs - this.#cutAtMs >= SEGMENT_MS - TICK_MS) {
      this.#cutAtMs = nowMs;
      for (const follower of [this.#current, this.#next]) follower?.writer?.cut();
    }
    const { writer } = this.#current;
    const { first, last } = writer ?? {};
    if (!writer?.isRestorable || !first || !last || !this.#hasLeader) return;
    if (writer !== this.#announced) {
      printNote(`Following the changes since ${showTime(first.at)}.`);
      this.#announced = writer;
    }
    const isOld = last.at - first.at >= Math.min(DAY_MS, this.#keepMs);
    if (this.#next === undefined && (isOld || writer === this.#broken)) {
      this.#next = this.#started(new Follower(this.#parts, last.at));
    }
    if (nowMs >= this.#pruneAtMs) this.#prune(writer).catch(this.#failure.reject);
  }

  /** Readers take the highest generation for the newest, so only that one may go on. */
  #choose(): void {
    const [current, next] = [this.#current, this.#next];
    if (next?.writer === undefined) return;
    const isOvertaken = next.writer.number < (current.writer?.number ?? 0);
    if (!isOvertaken && !next.writer.isRestorable) return;
    (isOvertaken ? next : current).end("closed");
    [this.#current, this.#next] = [isOvertaken ? current : next, undefined];
  }

  async #prune(writer: GenerationWriter): Promise<void> {
    this.#pruneAtMs = Number.POSITIVE_INFINITY;
    try {
      const { length } = await prune(this.#catalog, this.#keepMs);
      if (length > 0) printNote(`Deleted ${count(length, "old generation")}.`);
      const own = this.#catalog.generations.find(({ number }) => number === writer.number);
      if (own === undefined || (await this.#catalog.firstMissing(own)) !== undefined) {
        printNote(`Files of generation ${writer.number} are missing, so it needs a successor.`);
        this.#broken = writer;
      }
    } catch (error) {
      printNote(`Old generations were kept. ${asFailure(error).message}`);
    }
    this.#pruneAtMs = performance.now() + Math.min(PRUNE_EVERY_MS, this.#keepMs / 4);
  }

  async stop(): Promise<void> {
    this.#queue.retries = false;
    const running = this.#isStopped ? [] : [this.#next, this.#current];
    this.#isStopped = true;
    if (!this.#hasLeader) return;
    for (const follower of running) follower?.end("stopped");
    await this.#queue.drained();
  }
}

/** Whether no segment is missing, and the last one is intact. */
function isWhole({ header, segments }: Generation): boolean {
  return header?.segment === segments.length - 1 && header.segment === segments.at(-1);
}
