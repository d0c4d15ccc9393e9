/** A round on a cluster, whose clients use random workers. */

import type { Operation } from "#tools/lab/linearizability/history.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { Round } from "../round.ts";
import type { Scenario } from "../tortured.ts";
import { AnyWorker } from "./any-worker.ts";
import { check } from "./checks.ts";
import { untilPlaced } from "./placement.ts";
import { PlannedChanges } from "./planned-changes.ts";
import { type Fixture, PROGRESS_MS_MAX, RECOVERY_MS_MAX, RoundContext } from "./round-context.ts";

const KEYS = 24;
/**
 * A request may wait up to REPLICATION_TIMEOUT for a primary, and as long again for its response.
 */
const CLIENT_MS_MAX = 5_000;

/** Ends a fault. */
export type End = () => Promise<void> | void;

/** Injects a fault. */
export type Injection = (context: RoundContext) => Promise<End>;

export interface Schedule {
  readonly description: string;
  /** No request may fail. */
  readonly harmless: boolean;
  /** The faults in the order in which they start. They end in reverse order. */
  readonly faults: readonly Injection[];
}

export function clusterScenario(schedule: Schedule): Scenario<Fixture> {
  return {
    description: schedule.description,
    begin: (fixture, label) => new ClusterRound(fixture, schedule, label),
  };
}

class ClusterRound extends Round {
  readonly #schedule: Schedule;
  readonly #context: RoundContext;

  constructor(fixture: Fixture, schedule: Schedule, label: string) {
    const { nodes, tally, random, acknowledgers, present } = fixture;
    const planned = new PlannedChanges(nodes, tally);
    const route = new AnyWorker({
      random,
      workers: () => [...present],
      answered: (answered, asked) => {
        planned.note(answered, asked);
        const violation = acknowledgers.note(answered);
        if (violation !== undefined) violations.push(violation);
      },
    });
    super(fixture, {
      label,
      route,
      keys: KEYS,
      timeoutMs: CLIENT_MS_MAX,
      urls: nodes.regular.map(({ url }) => url),
      logs: nodes.logs,
      progressMsMax: PROGRESS_MS_MAX,
    });
    const { load, violations, reads } = this;
    const alone = schedule.faults.length === 1;
    this.#schedule = schedule;
    this.#context = new RoundContext({ fixture, load, route, planned, violations, reads, alone });
  }

  protected override async play(): Promise<void> {
    await super.play();
    this.violations.push(...(await this.#context.planned.end()));
  }

  protected async inject(): Promise<void> {
    if (this.#schedule.harmless) await this.#context.expectNoFailures();
    const ends = [];
    for (const inject of this.#schedule.faults) {
      ends.push(await inject(this.#context));
      await this.#context.moment(150);
    }
    for (const end of ends.reverse()) await end();
  }

  protected async recover(): Promise<void> {
    const { nodes, present } = this.#context.fixture;
    // Nothing else restarts a node that exited because of a full disk.
    await waitUntil(
      () => {
        for (const node of [nodes.controller, ...present]) node.start();
        return [nodes.controller, ...present].every(({ awake }) => awake);
      },
      { what: "all nodes to be running", timeoutMs: PROGRESS_MS_MAX },
    );
    await untilPlaced(nodes, present, RECOVERY_MS_MAX);
  }

  protected check(history: readonly Operation[]): Promise<readonly string[]> {
    return check({ fixture: this.#context.fixture, history, keys: this.load.keys });
  }
}
