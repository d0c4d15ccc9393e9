/**
 * `bun test/simulation/election-model/main.ts [--runs N] [--from SEED] [--sizes 3,4] [--steps N]`
 * runs N random schedules for every group size and write quorum, and then the scripted ones. It
 * exits with code 1 at the first violation.
 *
 * `--size N --quorum N --seed N` replays a random schedule, and `--written NAME` a scripted one.
 * Use `--define KVNODE_SHORTCUT='"NAME"'` to inject a bug and search for it.
 */
import { parseArgs } from "node:util";
import { INJECTED_BUG } from "../../../src/api/injected-bug.ts";
import { Violation } from "./invariants.ts";
import { run } from "./schedule.ts";
import { SCRIPTED } from "./scripted.ts";

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "500" },
    from: { type: "string", default: "0" },
    sizes: { type: "string", default: "3,4,5,6" },
    steps: { type: "string", default: "200" },
    seed: { type: "string" },
    size: { type: "string" },
    quorum: { type: "string" },
    written: { type: "string" },
  },
});

const print = (line: string) => void process.stdout.write(`${line}\n`);
const steps = Number(values.steps);

if (values.written !== undefined) {
  process.exitCode = play(values.written, print);
} else if (values.seed !== undefined) {
  const [size, writeQuorum] = [Number(values.size), Number(values.quorum)];
  const { violation } = run({ size, writeQuorum, seed: Number(values.seed), steps, trace: print });
  print(violation ?? "all invariants held");
} else {
  // Stop at the first violation, because later schedules may not be runnable with this bug.
  process.exitCode = search() || Number(SCRIPTED.some(({ name }) => play(name) > 0));
}

/** Runs a scripted schedule. Returns 1 if it violates an invariant. */
function play(name: string, trace?: (line: string) => void): number {
  try {
    SCRIPTED.find((written) => written.name === name)?.run(trace);
    return 0;
  } catch (error) {
    if (!(error instanceof Violation)) {
      throw error;
    }
    print(`${INJECTED_BUG ?? "VIOLATED"}: ${error.message}; in the scripted schedule ${name}`);
    return 1;
  }
}

/** Runs each seed on every group configuration, and stops at the first violation. */
function search(): number {
  const groups = values.sizes.split(",").flatMap((size) => {
    const quorums = Array.from({ length: Number(size) - 1 }, (_, index) => index + 1);
    return quorums.map((writeQuorum) => ({ size: Number(size), writeQuorum }));
  });
  const from = Number(values.from);
  let [runs, acknowledged, elections] = [0, 0, 0];
  for (let seed = from; seed < from + Number(values.runs); seed++) {
    for (const group of groups) {
      const outcome = run({ ...group, seed, steps });
      runs += 1;
      acknowledged += outcome.acknowledged;
      elections += outcome.elections;
      if (outcome.violation !== undefined) {
        const { size, writeQuorum } = group;
        const replay = `--size ${size} --quorum ${writeQuorum} --seed ${seed} --steps ${steps}`;
        print(`${INJECTED_BUG ?? "VIOLATED"}: ${outcome.violation}; after ${runs} runs: ${replay}`);
        return 1;
      }
    }
  }
  const sums = `${runs} runs, ${acknowledged} writes acknowledged, ${elections} elections`;
  print(`${INJECTED_BUG ?? "no injected bug"}: no violation in ${sums}`);
  return 0;
}
