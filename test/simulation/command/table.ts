/**
 * Measures how many random seeds each injected bug takes to find. No run starts with a schedule.
 * Each seed is first run without a bug, which tells whether it fails anyway, and which bugs can
 * change it at all; see reached-bugs.ts.
 */
import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import { ARCHIVE_BUGS, CARELESS_BUGS } from "../injected-bugs.ts";
import { CLUSTER_SCHEDULES } from "../partitioned/schedules/schedules.ts";
import { SCHEDULES } from "../schedules/schedules.ts";
import type { SimulateOptions } from "./options.ts";
import { ProgressLine } from "./progress.ts";
import { count } from "./report.ts";
import { type JobResult, Workers } from "./workers.ts";

interface SearchOptions extends Pick<SimulateOptions, "workers" | "partitioned"> {
  readonly rowsOnly?: boolean;
}

type Mode = "plain" | "careless" | "archives";

function modeOf(bug: InjectedBug): Mode {
  if (Object.hasOwn(CARELESS_BUGS, bug)) return "careless";
  return Object.hasOwn(ARCHIVE_BUGS, bug) ? "archives" : "plain";
}

export class BugSearch implements Disposable {
  readonly #workers: Workers;
  readonly #kind: Omit<SearchOptions, "workers">;
  readonly #controls = new Map<string, Promise<JobResult>>();

  constructor({ workers, partitioned, rowsOnly = false }: SearchOptions) {
    this.#workers = new Workers({ size: workers, recordsReached: true });
    this.#kind = { partitioned, rowsOnly };
  }

  /** The run of this seed without a bug. */
  control(seed: number, mode: Mode = "plain"): Promise<JobResult> {
    const run = () => this.run(seed, undefined, mode);
    return this.#controls.getOrInsertComputed(`${seed} ${mode}`, run);
  }

  /** Whether this seed fails with the bug, and only with it. */
  async finds(seed: number, bug: InjectedBug): Promise<boolean> {
    const mode = modeOf(bug);
    const { violation, reached } = await this.control(seed, mode);
    if (violation !== undefined || reached?.includes(bug) === false) return false;
    return (await this.run(seed, bug, mode)).violation !== undefined;
  }

  run(seed: number, bug: InjectedBug | undefined, mode: Mode = "plain"): Promise<JobResult> {
    const modes = { careless: mode === "careless", archives: mode === "archives" };
    return this.#workers.run({ seed, bug, ...this.#kind, ...modes, usesSchedules: false });
  }

  [Symbol.dispose](): void {
    this.#workers[Symbol.dispose]();
  }
}

/**
 * Prints the table of a design document, each row as soon as it is known. All bugs go through the
 * seeds together, so that a time limit ends their searches at the same seed. Returns the seeds that
 * fail without a bug.
 */
export async function printTable(
  bugs: readonly InjectedBug[],
  options: SimulateOptions,
): Promise<number[]> {
  using search = new BugSearch(options);
  const line = new ProgressLine();
  const left = new Set(bugs);
  const failingAnyway: number[] = [];
  let runs = 0;
  print("| injected bug | seeds | schedule |\n|---|---:|---|");
  while (left.size > 0 && runs < options.runs && line.seconds < options.minutes * 60) {
    const seed = options.seed + runs++;
    const searches = [...left].map(async (bug) => ((await search.finds(seed, bug)) ? [bug] : []));
    // This keeps the other workers busy while few bugs are left.
    for (let ahead = 1; ahead < options.workers; ahead++) void search.control(seed + ahead);
    const found = (await Promise.all(searches)).flat();
    if ((await search.control(seed)).violation !== undefined) failingAnyway.push(seed);
    line.clear();
    for (const bug of found) {
      left.delete(bug);
      print(rowOf(bug, count(runs), options));
    }
    line.show(`${count(runs)} seeds, ${left.size} bugs left, ${failingAnyway.length} fail anyway`);
  }
  line.clear();
  for (const bug of left) print(rowOf(bug, "not found", options));
  const seeds = `${count(runs)} seeds from seed ${options.seed} on`;
  print(`\nRandom seeds found ${bugs.length - left.size} of ${bugs.length} bugs in ${seeds}.`);
  if (left.size > 0) print(`They did not find ${[...left].map(quoted).join(", ")}.`);
  if (failingAnyway.length > 0) {
    print(`These seeds fail without a bug, and do not count: ${failingAnyway.join(", ")}.`);
  }
  return failingAnyway;
}

function rowOf(bug: InjectedBug, seeds: string, { partitioned }: SimulateOptions): string {
  const schedules = Object.entries(partitioned ? CLUSTER_SCHEDULES : SCHEDULES);
  const names = schedules.flatMap(([name, { finds }]) => (finds === bug ? quoted(name) : []));
  return `| ${quoted(bug)} | ${seeds} | ${names.join(", ")} |`;
}

function quoted(name: string): string {
  return `\`${name}\``;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
