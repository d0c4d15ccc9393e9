/** Writes for the phases that follow a run's final checks, and so keep their own history. */

import type { Random } from "#base/random.ts";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import type { Group } from "#core/replication/group/group.ts";
import type { ProcessGate } from "#playground/simulation/process-gate.ts";
import { deleteAt, putAt } from "../../support/in-process/writes.ts";
import type { NodeMachine } from "./node-machine.ts";
import type { SimulatedWorld } from "./simulated-world.ts";

const PROGRESS_MS = 60_000;
const NUDGE_EVERY_MS = 2_000;

/** A site's process, with its replica of group 0. */
export interface Running {
  readonly gate: ProcessGate;
  readonly service: Writes;
  readonly group: Group | undefined;
}

export interface LateStage<S extends NodeMachine> {
  readonly world: SimulatedWorld;
  readonly sites: readonly S[];
  running(site: S): Running | undefined;
  /** Returns a key of group 0 with this prefix. */
  keyOf(name: string): string;
  /** Does what an operator would do if there is no leader, short of forcing an election. */
  nudge(random: Random): void;
  /** Waits until all replicas are equal. */
  converge(): void;
}

export interface Acknowledged {
  readonly key: string;
  /** Undefined for a delete. */
  readonly value: string | undefined;
  readonly sequence: number;
}

export class LateWriter<S extends NodeMachine> {
  readonly #stage: LateStage<S>;
  readonly #random: Random;
  #keys = 0;

  constructor(stage: LateStage<S>, random: Random) {
    this.#stage = stage;
    this.#random = random;
  }

  write(count: number, timeoutMs = PROGRESS_MS): Acknowledged[] {
    const writes: Acknowledged[] = [];
    while (writes.length < count) {
      const value = String(this.#keys++);
      const write = this.#change(this.#stage.keyOf(`restored${value}`), value, timeoutMs);
      if (write === undefined) break;
      writes.push(write);
    }
    return writes;
  }

  delete(writes: readonly Acknowledged[]): Acknowledged[] {
    return writes.flatMap(({ key }) => this.#change(key, undefined, PROGRESS_MS) ?? []);
  }

  /** Retries at the current leader until the change is acknowledged. */
  #change(key: string, value: string | undefined, timeoutMs: number): Acknowledged | undefined {
    const { clock } = this.#stage.world;
    const endMs = clock.nowMs() + timeoutMs;
    let nudgeAtMs = clock.nowMs() + NUDGE_EVERY_MS;
    while (clock.nowMs() < endMs && this.#stage.world.violation === undefined) {
      const leader = this.leader();
      const running = leader && this.#stage.running(leader);
      const sequence = running && this.attempt(running, key, value);
      if (sequence !== undefined) return { key, value, sequence };
      if (leader === undefined && clock.nowMs() >= nudgeAtMs) {
        nudgeAtMs = clock.nowMs() + NUDGE_EVERY_MS;
        this.#stage.nudge(this.#random);
      }
      clock.advanceNow(200);
    }
    return undefined;
  }

  /** Returns the sequence number if the change is acknowledged. */
  attempt({ gate, service }: Running, key: string, value: string | undefined): number | undefined {
    let [ended, sequence] = [false, undefined as number | undefined];
    const change = async () =>
      value === undefined ? deleteAt(service, key) : putAt(service, key, value);
    gate.run(() => {
      change().then(
        ({ entry }) => {
          [ended, sequence] = [true, entry?.sequence ?? Number.POSITIVE_INFINITY];
        },
        () => {
          ended = true;
        },
      );
    });
    this.#stage.world.runUntil(() => ended, PROGRESS_MS);
    return sequence;
  }

  leader(): S | undefined {
    const epochOf = (site: S) => this.#stage.running(site)?.group?.leader?.epoch ?? 0;
    const leaders = this.#stage.sites.filter((site) => epochOf(site) > 0);
    return leaders.sort((one, other) => epochOf(other) - epochOf(one))[0];
  }
}
