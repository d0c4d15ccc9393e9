/**
 * Redis is the oracle for what operators do: saves, stops, kills, backups, restores, removals and
 * changes of configuration. Both kinds of single node also meet the faults of disturbances.ts.
 */
import { afterAll, test } from "bun:test";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { pick } from "../../../simulation/draw.ts";
import { hasReference } from "../../../support/processes/references.ts";
import { hasLinux } from "../../../support/runner/needs.ts";
import { chosenSeeds, play, seedRange } from "../../../support/runner/sequences.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { disturb } from "./disturbances.ts";
import { Sequence } from "./sequence.ts";
import { Subject } from "./subject.ts";
import { usersWith } from "./users.ts";

const SEEDS = chosenSeeds(seedRange(byTier({ all: 3, long: 300 })));
const SERVE_SEEDS = chosenSeeds(seedRange(byTier({ all: 2, long: 30 })));
const DISTURBANCES = 3;

const newDirectory = temporaryDirectories(FAST_ROOT);
// The system may forbid running programs from FAST_ROOT.
const users = usersWith(temporaryDirectories()());
const counts: Record<string, number> = {};

afterAll(() => {
  if (process.env.SEEDS) process.stderr.write(Bun.inspect.table(counts));
});

/** Makes directories in which a node of any user can be started. */
function directoriesIn(root: string): () => string {
  chmodSync(root, 0o755);
  return () => mkdtempSync(`${root}/`);
}

test.if(hasReference()).each(SEEDS)("operations have Redis's results (seed %d)", async (seed) => {
  const root = newDirectory();
  const sequence = new Sequence(seed, directoriesIn(root), users);
  await play(sequence, seed).finally(() => rmSync(root, { recursive: true }));
  for (const step of sequence.steps.filter((it) => !it.includes(root))) {
    const kind = step.replace(/( from)? (\d+|\{.*)$/, "");
    counts[kind] = (counts[kind] ?? 0) + 1;
  }
});

test.if(hasLinux("cp -al")).each(SERVE_SEEDS)(
  "a single node keeps its data whatever happens to its directory (seed %d)",
  async (seed) => {
    const random = createSeededRandom(seed);
    const root = newDirectory();
    const user = pick(random, users);
    const steps = [`kvnode runs as ${user.name}`];
    await using subject = new Subject({
      ...{ volume: join(root, "data"), user, steps },
      newDirectory: directoriesIn(root),
      pick: (values) => pick(random, values),
    });
    async function run() {
      await subject.start();
      await subject.expectData();
      for (let left = DISTURBANCES; left > 0; left--) {
        await subject.write();
        await disturb(subject);
      }
    }
    await play({ steps, run }, seed);
  },
);
