/**
 * A node that has stopped gracefully has no timer, and neither has a replica that was discarded or
 * replaced. The timers are counted below the node's own clock, so that its records are not trusted.
 */
import type { Cancel } from "#base/clock.ts";
import { LongWork } from "#base/scheduling/long-work.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { Group } from "#core/replication/group/group.ts";
import type { Node } from "#core/replication/node/node.ts";
import type { Process } from "#playground/simulation/machine.ts";
import { functionsOf } from "../../support/stand-ins/wall-clock.ts";

type Kind = "after" | "at" | "every";

interface Timer {
  readonly kind: Kind;
  readonly ms: number;
  readonly group: Group | undefined;
}

interface World {
  broken(rule: "timers", message: string): void;
}

/** The timers of one machine's current process. */
export class LeftTimers {
  readonly #world: World;
  #timers = new Set<Timer>();
  /** The group that is starting a timer right now. */
  #starter: Group | undefined;

  constructor(world: World) {
    this.#world = world;
  }

  /** Returns the clock for the program of a new process. */
  countFor({ clock }: Process): ProcessClock {
    const timers = new Set<Timer>();
    this.#timers = timers;
    const counting = (kind: Kind) => (ms: number, run: () => void) => {
      const timer = { kind, ms, group: this.#starter };
      timers.add(timer);
      const cancel = clock[kind](ms, () => {
        if (kind !== "every") timers.delete(timer);
        run();
      });
      return () => {
        timers.delete(timer);
        cancel();
      };
    };
    const starts = { after: counting("after"), at: counting("at"), every: counting("every") };
    const counted = { ...functionsOf(clock), ...starts };
    const longWork = new LongWork(counted);
    Object.assign(clock, { longWork });
    return { ...counted, longWork };
  }

  stopped({ name }: Process): void {
    this.#expectNone([...this.#timers], `${name} has stopped`);
  }

  /** Checks each replica that this worker drops from now on. */
  watchGroups({ name }: Process, node: Node): void {
    const checking = <T>(number: number, change: () => T): T => {
      const before = node.groups.get(number);
      const result = change();
      const after = node.groups.get(number);
      if (after === before) return result;
      if (after !== undefined) this.#attributeTo(after);
      if (before === undefined) return result;
      // A late callback may still try to start one.
      before.clock.after(1, () => {});
      const left = [...this.#timers].filter(({ group }) => group === before);
      this.#expectNone(left, `${name} has dropped its replica of partition ${number}`);
      return result;
    };
    for (const group of node.groups.values()) this.#attributeTo(group);
    const [open, discard] = [node.open.bind(node), node.discard.bind(node)];
    node.open = (number, copy) => checking(number, () => open(number, copy));
    node.discard = (number) => checking(number, () => discard(number));
  }

  #attributeTo(group: Group): void {
    for (const kind of ["after", "at", "every"] as const) {
      const start = group.clock[kind].bind(group.clock);
      group.clock[kind] = (ms, run): Cancel => {
        this.#starter = group;
        const cancel = start(ms, run);
        this.#starter = undefined;
        return cancel;
      };
    }
  }

  #expectNone(timers: readonly Timer[], when: string): void {
    if (timers.length === 0) return;
    const list = timers.map(({ kind, ms }) => `${kind} ${Math.round(ms)} ms`).join(", ");
    this.#world.broken("timers", `${when}, but has left timers: ${list}`);
  }
}
