/** Runs one seed's steps. The seed alone decides them, whatever the servers reply. */
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { READERS } from "./readers.ts";
import { Sequence } from "./sequence.ts";
import { Servers } from "./servers.ts";
import { describeSetup, setupOf } from "./setup.ts";
import { STEPS } from "./steps.ts";

const STEPS_SHOWN = 15;

/** Resolves to nothing if all checks hold, and otherwise to the first error and its history. */
export async function play(seed: number, command: readonly string[]) {
  const random = createSeededRandom(seed);
  const setup = setupOf(seed, random);
  await using servers = await Servers.start(setup, command);
  const sequence = new Sequence({ setup, random, servers, command });
  try {
    await run(sequence);
    return undefined;
  } catch (error) {
    const steps = sequence.steps.map((step, at) => `${at + 1}. ${step}`).slice(-STEPS_SHOWN);
    const history = [describeSetup(setup), ...steps, ...servers.complaints()].join("\n");
    return { error: error as Error, history };
  } finally {
    sequence.release("watcher");
    sequence.release("stalled");
  }
}

async function run(sequence: Sequence): Promise<void> {
  const { servers, keyspace, command } = sequence;
  for (let left = sequence.setup.steps; left > 0; left--) {
    const [, step] = sequence.draw(STEPS, ({ isPossible }) => isPossible?.(sequence) ?? true);
    await step.run(sequence);
    await servers.checkMemory();
  }
  sequence.note("compare all data");
  sequence.release("stalled");
  const reading = { servers, keyspace, command, node: servers.nodes[0]!, database: 0, probes: [] };
  await READERS["redis-cli --rdb"]!.read(reading);
  await servers.checkMemory();
}
