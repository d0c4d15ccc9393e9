/**
 * One round. While clients write and read through random workers, faults are injected. Then all
 * nodes are restarted and the result is checked.
 */
import type { Operation } from "../../../../src/lab/linearizability/history.ts";
import { waitUntil } from "../../../support/wait-until.ts";
import { Load } from "../load.ts";
import { Programs } from "../programs.ts";
import { AnyWorker } from "./any-worker.ts";
import { check } from "./checks.ts";
import { PlannedChanges } from "./planned-changes.ts";
import { type Fixture, PROGRESS_MS_MAX, RoundContext } from "./round-context.ts";

const KEYS = 24;
/**
 * A request may wait up to REPLICATION_TIMEOUT for a primary, and as long again for its response.
 */
const CLIENT_MS_MAX = 5_000;

/** Ends a fault. */
export type End = () => Promise<void> | void;

/** Injects a fault. */
export type Injection = (context: RoundContext) => Promise<End>;

/** What happens in a round. */
export interface Schedule {
  readonly description: string;
  /** No request may fail. */
  readonly harmless: boolean;
  /** The faults in the order in which they start. They end in reverse order. */
  readonly faults: readonly Injection[];
}

export interface RoundResult {
  /** A message for each violation. */
  readonly violations: readonly string[];
  readonly history: readonly Operation[];
}

export class Round {
  readonly #fixture: Fixture;
  readonly #schedule: Schedule;
  readonly #context: RoundContext;
  readonly #programs: Programs;

  constructor(fixture: Fixture, schedule: Schedule, label: string) {
    const { nodes, ledger, tally, random, acknowledgers, present } = fixture;
    this.#fixture = fixture;
    this.#schedule = schedule;
    const planned = new PlannedChanges(nodes, tally);
    const route = new AnyWorker({
      random,
      workers: () => [...present],
      answered: (answered, asked) => {
        planned.note(answered, asked);
        const fault = acknowledgers.note(answered);
        if (fault !== undefined) this.#context.faults.push(fault);
      },
    });
    const bounds = { keys: KEYS, timeoutMs: CLIENT_MS_MAX };
    const load = new Load({ label, route, random, ledger, tally, ...bounds });
    const urls = nodes.regular.map(({ url }) => url);
    this.#programs = new Programs({ label, urls, random, ledger, tally });
    const alone = schedule.faults.length === 1;
    this.#context = new RoundContext({ fixture, load, route, planned, alone });
  }

  async run(): Promise<RoundResult> {
    const { load, planned, faults, reads } = this.#context;
    const { nodes } = this.#fixture;
    const violations: string[] = [];
    let over = false;
    try {
      await load.progress(30, PROGRESS_MS_MAX);
      if (this.#schedule.harmless) await this.#context.expectNoFailures();
      const ends = [];
      for (const inject of this.#schedule.faults) {
        ends.push(await inject(this.#context));
        await this.#context.moment(150);
      }
      for (const end of ends.reverse()) await end();
      await this.#recover();
      await load.progress(30, PROGRESS_MS_MAX);
      violations.push(...(await planned.end()));
      over = true;
    } catch (error) {
      violations.push(`no progress: ${error instanceof Error ? error.message : String(error)}`);
    }
    const [operations] = await Promise.all([load.stop(), this.#programs.stop()]);
    const history = [...operations, ...reads];
    violations.push(...load.faults, ...faults, ...nodes.logs.faults.splice(0));
    if (!over) return { violations, history };
    try {
      violations.push(...(await this.#programs.check()));
      const { keys } = load;
      violations.push(...(await check({ fixture: this.#fixture, history, keys })));
    } catch (error) {
      violations.push(
        `could not check the result: ${error instanceof Error ? error.message : String(error)}`,
      );
    }
    return { violations, history };
  }

  /** Restarts the nodes that should be running and waits until all replicas are placed. */
  async #recover(): Promise<void> {
    const { nodes, present } = this.#fixture;
    // Nothing else restarts a node that exited because of a full disk.
    await waitUntil(
      () => {
        for (const node of [nodes.controller, ...present]) node.start();
        return [nodes.controller, ...present].every(({ awake }) => awake);
      },
      { what: "all nodes to be running", timeoutMs: PROGRESS_MS_MAX },
    );
    await this.#context.placed();
    nodes.logs.mayExit = undefined;
  }
}
