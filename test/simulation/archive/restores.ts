/** Checks that a restore gets a state from the last second before its time, or else is refused. */
import { UsageError } from "#base/process/exit-code.ts";
import type { Random } from "#base/random.ts";
import { FIRST_EPOCH_MS } from "#core/entries/formats/epoch.ts";
import { type Archive, EXACT_MS } from "#tools/cli/archive/archive.ts";
import { logUniform, pick } from "../draw.ts";
import { areSame } from "./contents.ts";
import { DecodedState } from "./decoded-state.ts";
import type { ArchiveParts } from "./parts.ts";
import { runCommand } from "./runtime.ts";

const RESTORES = 8;

export function checkRestores(archives: ArchiveParts, random: Random): void {
  const { world, writer, checks } = archives;
  // Otherwise a time has no one meaning. Each mark is still checked against its leader's clock.
  if (world.machines.some((it) => it.wallOffsetMs !== 0 || it.wallErrorsMs.length > 0)) return;
  runCommand(world, async () => {
    const archive = await writer.read();
    for (let left = RESTORES; left > 0; left--) {
      const { at } = pick(random, checks.marks);
      const ms = at + pick(random, [-1, 1]) * Math.floor(logUniform(random, 0.5, 2 * EXACT_MS));
      await checkRestore(archives, archive, ms);
    }
  });
}

async function checkRestore({ world, states, sums }: ArchiveParts, archive: Archive, ms: number) {
  const point = await archive.locate(ms).catch((error) => {
    if (!(error instanceof UsageError)) throw error;
  });
  sums[point ? "restores" : "refusedRestores"] += 1;
  if (point === undefined) return;
  using decoded = new DecodedState(states.ttlText);
  for await (const { lines } of archive.stateAt(point)) for (const line of lines) decoded.add(line);
  const restored = decoded.read(FIRST_EPOCH_MS + world.trueMs);
  const atMs = ms - FIRST_EPOCH_MS;
  // The time of a mark is rounded up.
  const fitting = states.between(atMs - EXACT_MS - 1, atMs);
  if (fitting.some(({ contents }) => areSame(contents, restored))) return;
  const mark = JSON.stringify(point.mark);
  world.broken("archive", `a restore at ${ms} gets a state of another time, that of ${mark}`);
}
