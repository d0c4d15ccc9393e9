/**
 * The base class for running scripted schedules on groups and clusters. If a step times out, the
 * schedule is abandoned and the run continues normally, because an injected bug can change the
 * course of events long before it causes a violation.
 */
import type { Route } from "../world/cuts.ts";
import type { Disk } from "../world/disk.ts";
import type { FaultyNetwork } from "../world/faulty-network.ts";
import { NOWHERE } from "../world/names.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";

/** Thrown to abandon a schedule. */
class ScheduleAbandoned extends Error {}

/** Ends a fault of the schedule. Calling it again does nothing. */
export type Heal = () => void;

export abstract class PlayStage<
  World extends SimulatedWorld & { readonly network: FaultyNetwork },
> {
  readonly world: World;
  /** Called when the schedule ends. */
  protected readonly heals: Heal[] = [];
  protected over = false;
  readonly #stepMsMax: number;

  constructor(world: World, stepMsMax: number) {
    this.world = world;
    this.#stepMsMax = stepMsMax;
  }

  /** Starts every process that is not running. */
  protected abstract startAll(): void;

  /** Runs a schedule, then heals its faults and restarts all dead processes. */
  play(schedule: (stage: this) => void): void {
    try {
      schedule(this);
    } catch (error) {
      if (!(error instanceof ScheduleAbandoned)) {
        throw error;
      }
      this.world.trace.log(`schedule abandoned: ${error.message}`);
    }
    this.over = true;
    for (const heal of this.heals) {
      heal();
    }
    this.startAll();
  }

  /** Runs until the condition holds. `what` describes the condition for the trace. */
  until(what: string, holds: () => boolean): void {
    if (!this.world.runUntil(holds, this.#stepMsMax)) {
      throw new ScheduleAbandoned(`stopped waiting until ${what}`);
    }
  }

  /** Advances time. A violation in the meantime ends the schedule. */
  pass(ms: number): void {
    this.world.clock.advanceNow(ms);
    if (this.world.violation !== undefined) {
      throw new ScheduleAbandoned("an invariant was violated");
    }
  }

  /** Blocks all messages on these routes. */
  protected cutRoutes(routes: readonly Route[]): Heal {
    const heal = this.world.network.cuts.cut(routes);
    this.heals.push(heal);
    this.world.trace.log(`cut: ${routes.map(({ from, to }) => `${from}→${to}`).join(" ")}`);
    return heal;
  }

  /** Makes each commit of this disk take this long. */
  protected slowDown(name: string, disk: Disk | undefined, syncMs: number): Heal {
    const set = (ms: number) => disk && Object.assign(disk.conditions, { syncMs: ms });
    const heal = () => void set(0);
    set(syncMs);
    this.heals.push(heal);
    this.world.trace.log(`the disk of ${name} takes ${syncMs} ms per commit`);
    return heal;
  }

  /** Makes this address resolve to `target`, or to no node. */
  protected misrouteTo(name: string, address: string, target = NOWHERE): Heal {
    const correct = this.world.network.names.misroute(address, target);
    this.heals.push(correct);
    this.world.trace.log(`the hostname of ${name} resolves to ${target}`);
    return correct;
  }
}
