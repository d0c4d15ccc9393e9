/** The running group, as an undo needs it: the leader's changes, and conditional batches. */
import { exactKey } from "#base/encoding/binary-keys.ts";
import { RESET } from "#core/contracts/api/backup.ts";
import { isMarkLine, type Mark } from "#core/contracts/api/changes.ts";
import { NodeOrder } from "../../client/rounds.ts";
import { Archive, type Step } from "../archive/archive.ts";
import { openChanges } from "../archive/leader-changes.ts";
import { SEGMENT_MS } from "../archive/segment.ts";
import { isUnreachable } from "../nodes/errors.ts";
import { retry } from "../nodes/retry.ts";
import { type ClientOptions, clientOf } from "../options/client-options.ts";
import { postBatch, RETRY } from "../transfer/post-batch.ts";
import type { Batch, Send } from "./apply.ts";
import type { LaterStep } from "./plan.ts";

/** A step is passed on in parts if its lines have more text than this. */
const STEP_UNITS_MAX = 8 * 1024 * 1024;

/** A writer that has stored nothing for this long is not waited for. */
const STALL_MS = 3 * SEGMENT_MS;
const POLL_MS = 500;

/** Yields the steps after the end of the archive, also across failovers. */
export async function* stepsAfter(
  options: ClientOptions,
  archive: Archive,
): AsyncGenerator<LaterStep> {
  for (let { mark } = archive.end; ;) {
    const { lines } = await retry(
      new NodeOrder(options.node),
      () => openChanges(options, archive.group, mark),
      {
        pauseMs: RETRY.everyMs,
        endMs: performance.now() + RETRY.forMs,
        isTransient: isUnreachable,
      },
    );
    const steps = stepsIn(lines);
    try {
      for await (const step of mark === archive.end.mark ? bridged(steps, archive) : steps) {
        mark = step.mark ?? mark;
        yield step;
      }
    } catch (error) {
      if (!isUnreachable(error)) throw error;
    }
  }
}

/**
 * After many deletes, such as those of a flush, the leader can't resume even a few seconds back,
 * and sends a base. A running writer has seen those seconds, so its next files close the gap.
 */
export async function* bridged(
  steps: AsyncIterable<Step>,
  archive: Archive,
): AsyncGenerator<LaterStep> {
  let isFirst = true;
  for await (const step of steps) {
    const newer = isFirst && step.lines[0] === RESET && (await reaching(archive, Date.now()));
    isFirst = false;
    if (newer) {
      yield* newer.changes(archive.end);
      yield { lines: [RESET], hidesNothing: true };
    }
    yield newer ? { ...step, lines: step.lines.slice(1) } : step;
  }
}

async function reaching({ catalog }: Archive, ms: number): Promise<Archive | undefined> {
  for (const endMs = performance.now() + STALL_MS; performance.now() < endMs;) {
    await catalog.refresh();
    const archive = new Archive(catalog);
    const { at } = archive.end.mark;
    if (at >= ms) return archive;
    const hasStopped = catalog.generations.every(({ header }) => header?.end !== undefined);
    if (hasStopped || Date.now() - at > STALL_MS) break;
    await Bun.sleep(POLL_MS);
  }
  return undefined;
}

export async function* stepsIn(stream: AsyncIterable<readonly string[]>): AsyncGenerator<Step> {
  let lines: string[] = [];
  let units = 0;
  for await (const received of stream) {
    for (const line of received) {
      const mark = isMarkLine(line) ? (JSON.parse(line) as Mark) : undefined;
      if (mark === undefined && line !== "") lines.push(line);
      units += line.length;
      if (mark === undefined && units < STEP_UNITS_MAX) continue;
      yield { lines, ...(mark && { mark }) };
      [lines, units] = [[], 0];
    }
  }
}

export function senderTo(options: ClientOptions, onWritten: (batch: Batch) => void): Send {
  const client = clientOf(options);
  return async (batch) => {
    const { ok, body } = await postBatch(client, batch);
    const version = typeof body.version === "string" ? body.version : null;
    if (!ok) {
      const conflict = exactKey(String(body.key), body.keyBase64 as string | undefined);
      return { version, conflict };
    }
    onWritten(batch);
    return { version };
  };
}
