/** Encodes a moment as an RDB file, in steps between which clients are served. */

import type { YoungGarbage } from "#base/memory/young-garbage.ts";
import type { Node } from "#core/replication/node/node.ts";
import { RdbWriter, type RdbWriterOptions, type WrittenRdb } from "../../redis-files/rdb/write.ts";
import type { SavedMoment } from "../../redis-files/saved-moment.ts";

/** How many bytes of garbage result from encoding one byte. */
const GARBAGE = 6;
/**
 * The most bytes that one step encodes. With large values, the step's time limit alone would allow
 * many times more.
 */
const STEP_BYTES_MAX = 1024 * 1024;
/**
 * A moment keeps the old values of overwritten keys. These are the limits on that memory, as
 * fractions of the memory limit. Above `hurrying`, the encoder stops pausing. Above `most`, the
 * encoding must be aborted.
 */
export const KEPT_SHARE = { hurrying: 1 / 32, most: 1 / 4 };

export interface EncodingOptions extends RdbWriterOptions {
  readonly node: Node;
  readonly garbage: YoungGarbage | undefined;
  readonly signal: AbortSignal;
  /** Whether to encode without pauses, because a supervisor is waiting. */
  readonly isUrgent?: boolean;
  /** Called after each step, and awaited before the next. It must enforce `KEPT_SHARE.most`. */
  afterStep(): Promise<void> | undefined;
}

export async function encodeRdb(
  moment: SavedMoment,
  options: EncodingOptions,
): Promise<WrittenRdb> {
  const { node, garbage, signal, isUrgent } = options;
  const writer = new RdbWriter(options);
  const { scheduler } = node.clock;
  const hurried = scheduler.slice(signal);
  let slice = isUrgent ? hurried : scheduler.pacer.slice(signal);
  let countedBytes = 0;
  async function endStep(): Promise<void> {
    garbage?.made(GARBAGE * (writer.plainBytes - countedBytes));
    countedBytes = writer.plainBytes;
    await options.afterStep();
    if (moment.keptBytes > KEPT_SHARE.hurrying * node.memory.limitBytes) slice = hurried;
    await slice.next();
  }
  for (const record of moment.records()) {
    if (record !== undefined) writer.add(record, moment.shape);
    if (writer.isFull) for (const _ of writer.flush()) if (slice.over) await endStep();
    if (slice.over || writer.plainBytes >= countedBytes + STEP_BYTES_MAX) await endStep();
  }
  return writer.end();
}
