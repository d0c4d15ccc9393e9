/** `bun run bench:backup`: what does a backup cost those who write meanwhile? */
import { median } from "simple-statistics";
import { Group } from "../cluster/group.ts";
import { nodeCommand } from "../cluster/node-process.ts";
import { toTarget } from "../load/load.ts";
import { LoadProcess } from "../load/load-process.ts";
import { keyOf, valueFor } from "../load/workload.ts";
import { FOUR_WORKERS, PartitionedCluster } from "../partitioned/cluster.ts";
import { BenchError } from "../runner/bench-error.ts";
import { announceEnvironment } from "../runner/environment.ts";
import { type Figure, figureRows, figuresTable, inPart } from "../runner/figures.ts";
import { common, flag, option, wholeNumber } from "../runner/options.ts";
import { defineQuestion } from "../runner/question.ts";

const OUT = "bench/out/backup";
const LOAD = { clients: 20, workload: { keys: 10_000, valueBytes: 100 } } as const;
const BACKUP_SECONDS_MAX = 600;
/** Of the writers' speed. */
const LEFT_LEAST = 0.8;

/** Each gives the node that is asked. */
const STORES = {
  async "a group of six"(stack: AsyncDisposableStack) {
    const options = { followers: 5, writeQuorum: 3, logDirectory: `${OUT}/logs` };
    return stack.use(await Group.start(options)).leader;
  },
  async "four workers"(stack: AsyncDisposableStack) {
    const options = { ...FOUR_WORKERS, directory: `${OUT}/data`, durable: false };
    return stack.use(await PartitionedCluster.start(options)).addressOf(0);
  },
};

interface Round {
  readonly store: string;
  /** Writes a second during the backup, to the mean of those before and after it. */
  readonly left: number;
  readonly seconds: number;
}

export const backup = defineQuestion({
  command: "bench:backup",
  about:
    "Fills a group and a partitioned cluster, both in memory, and writes at each before, during " +
    "and after `kvnode backup`. About twenty minutes.",
  options: {
    keys: option("--keys <count>", "in the store", wholeNumber(1, 1e7), { usual: 1_000_000 }),
    rounds: common.rounds("backups of each store", 3, 1),
    seconds: common.seconds("of load before and after a backup", 10, 5),
    quick: flag("--quick", "one backup each"),
    out: common.out("where the figures go", OUT),
  },
  begin(): Round[] {
    announceEnvironment(nodeCommand().name);
    return [];
  },
  async measure(found, { keys, rounds, seconds }, { signal }) {
    for (const [store, start] of Object.entries(STORES)) {
      await using stack = new AsyncDisposableStack();
      const node = await start(stack);
      const driver = stack.use(new LoadProcess());
      const write = async (seconds: number, signal: AbortSignal) => {
        const load = { ...LOAD, seconds, targets: [toTarget(node)] };
        const seen = await driver.run({ protocol: { name: "kvnode" }, ...load }, { signal });
        return seen.servedPerSecond;
      };
      await run(["import", "-", "--format", "jsonl", "--node", node], signal, rowsOf(keys));
      await write(seconds, signal);
      let before = await write(seconds, signal);
      for (let round = 0; round < rounds; round++) {
        const saved = new AbortController();
        const beganAtMs = performance.now();
        const [during] = await Promise.all([
          write(BACKUP_SECONDS_MAX, saved.signal),
          run(["backup", "-", "--node", node], signal).finally(() => saved.abort()),
        ]);
        const took = (performance.now() - beganAtMs) / 1000;
        const after = await write(seconds, signal);
        if (signal.aborted) return;
        found.push({ store, left: (2 * during) / (before + after), seconds: took });
        before = after;
      }
    }
  },
  report(found) {
    if (found.length === 0) return undefined;
    const figures = [...Map.groupBy(found, ({ store }) => store)].flatMap(figuresOf);
    return { csv: { figures: figureRows(figures) }, text: figuresTable(figures) };
  },
});

function figuresOf([store, rounds]: [string, Round[]]): Figure[] {
  const figure = inPart(store);
  const left = rounds.map((round) => round.left);
  return [
    figure("writes/s / without a backup", median(left), "×", { digits: 2, atLeast: LEFT_LEAST }),
    figure("the worst round", Math.min(...left), "×", { digits: 2 }),
    figure("a backup takes", median(rounds.map(({ seconds }) => seconds)), "s", { digits: 0 }),
  ];
}

function rowsOf(keys: number): Blob {
  const { valueBytes } = LOAD.workload;
  const row = (number: number) => ({ key: keyOf(number), value: valueFor(number, valueBytes) });
  return new Blob(Array.from({ length: keys }, (_, number) => `${JSON.stringify(row(number))}\n`));
}

/** Runs a command of kvnode; what it prints is dropped. */
async function run(args: readonly string[], signal: AbortSignal, stdin?: Blob): Promise<void> {
  const kvnode = nodeCommand().words.slice(0, -1);
  const child = Bun.spawn([...kvnode, ...args], {
    stdio: [stdin ?? "ignore", "ignore", "pipe"],
    signal,
  });
  const said = await child.stderr.text();
  if ((await child.exited) !== 0 && !signal.aborted) throw new BenchError(said);
}
