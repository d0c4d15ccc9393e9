/**
 * One round, on a group or a cluster. While clients write and read, faults are injected. Then the
 * nodes recover, the clients stop, and the result is checked.
 */
import type { Random } from "#base/random.ts";
import type { Operation } from "#tools/lab/linearizability/history.ts";
import type { Counts } from "./counts.ts";
import type { Ledger } from "./ledger.ts";
import { Load, type LoadOptions } from "./load.ts";
import type { NodeLogs } from "./node-logs.ts";
import { Programs } from "./programs.ts";

/** The state that lasts as long as the group or cluster. */
export interface BaseFixture {
  readonly ledger: Ledger;
  readonly tally: Counts;
  readonly random: Random;
}

export interface RoundOptions extends Pick<LoadOptions, "label" | "route" | "keys" | "timeoutMs"> {
  /** The nodes that the lock and counter workloads connect to. */
  readonly urls: readonly string[];
  readonly logs: NodeLogs;
  /** How long the clients may make no progress when they should. */
  readonly progressMsMax: number;
}

export abstract class Round {
  protected readonly load: Load;
  /** A message for each violation so far. */
  protected readonly violations: string[] = [];
  /** Reads in addition to those of the clients. */
  protected readonly reads: Operation[] = [];
  readonly #options: RoundOptions;
  readonly #programs: Programs;

  /** Starts the clients. */
  constructor({ ledger, tally, random }: BaseFixture, options: RoundOptions) {
    this.#options = options;
    this.load = new Load({ ...options, random, ledger, tally });
    this.#programs = new Programs({ ...options, random, ledger, tally });
  }

  async run(): Promise<{ violations: readonly string[]; history: readonly Operation[] }> {
    const { load, violations } = this;
    const hasRecovered = await this.#attempt("no progress", () => this.play());
    const [operations] = await Promise.all([load.stop(), this.#programs.stop()]);
    const history = [...operations, ...this.reads];
    violations.push(...load.faults, ...this.#options.logs.faults.splice(0));
    if (hasRecovered) {
      await this.#attempt("could not check the result", async () => {
        violations.push(...(await this.#programs.check()));
        violations.push(...(await this.check(history)));
      });
    }
    return { violations, history };
  }

  /** Injects the faults, and ends those that a restart does not end. */
  protected abstract inject(): Promise<void>;

  /** Waits until all nodes are working again. */
  protected abstract recover(): Promise<void>;

  /** Checks the nodes' data after all clients have stopped. Returns the violations. */
  protected abstract check(history: readonly Operation[]): Promise<readonly string[]>;

  protected async play(): Promise<void> {
    await this.progress();
    await this.inject();
    await this.recover();
    this.#options.logs.mayExit = undefined;
    await this.progress();
  }

  protected progress(operations = 30): Promise<void> {
    return this.load.progress(operations, this.#options.progressMsMax);
  }

  /** Returns false, and records a violation, if `act` throws. */
  async #attempt(failure: string, act: () => Promise<void>): Promise<boolean> {
    try {
      await act();
      return true;
    } catch (error) {
      this.violations.push(`${failure}: ${error instanceof Error ? error.message : error}`);
      return false;
    }
  }
}
