/**
 * The base class for running scripted schedules on groups and clusters. If a step times out, the
 * schedule is abandoned and the run continues normally, because an injected bug can change the
 * course of events long before it causes a violation.
 */

import type { Route } from "#playground/simulation/cuts.ts";
import type { Machine, Process } from "#playground/simulation/machine.ts";
import type { Clients } from "../clients.ts";
import { keepBusy, type Load } from "../faults/busy.ts";
import type { ForwardedClients } from "../forwarded/clients.ts";
import type { Kind, LedgerRequest } from "../forwarded/ledger.ts";
import { type LoggedOperation, nameOf } from "../invariants/operation-log.ts";
import { formatRoutes } from "../trace-text.ts";
import { NOWHERE } from "../world/names.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";

/** Thrown to abandon a schedule. */
class ScheduleAbandoned extends Error {}

/** Ends a fault of the schedule. Calling it again does nothing. */
export type Heal = () => void;

export type StagedWorld = SimulatedWorld & { readonly forwarded: ForwardedClients };

/** `Name` is how a schedule names a machine. */
export abstract class PlayStage<World extends StagedWorld, Name> {
  readonly world: World;
  protected readonly clients: Clients;
  /** Called when the schedule ends. */
  protected readonly heals: Heal[] = [];
  protected over = false;
  readonly #stepMsMax: number;

  constructor(world: World, clients: Clients, stepMsMax: number) {
    this.world = world;
    this.clients = clients;
    this.#stepMsMax = stepMsMax;
  }

  abstract at(name: Name): NodeMachine;

  /** Like `at`, but it may also be the controller's. */
  protected machineOf(name: Name): Machine {
    return this.at(name);
  }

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
    for (const machine of this.world.allMachines.filter(({ process }) => process === undefined)) {
      machine.start();
    }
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

  kill(name: Name): void {
    this.machineOf(name).kill("process");
  }

  start(name: Name): void {
    this.machineOf(name).start();
  }

  /** Kills the node, erases its disk and restarts it. */
  wipe(name: Name): void {
    const machine = this.at(name);
    machine.kill("process");
    machine.loseDisk();
    machine.start();
  }

  /** Makes each commit of this node take this long. */
  slowDisk(name: Name, syncMs: number): Heal {
    const { id, disk } = this.at(name);
    const set = (ms: number) => disk && Object.assign(disk.conditions, { syncMs: ms });
    set(syncMs);
    return this.#untilHealed(`the disk of ${id} takes ${syncMs} ms per commit`, () => void set(0));
  }

  /** Sends slow requests to the node until the schedule ends. */
  keepBusy(name: Name, load: Load): { readonly commands: number } {
    const busy = keepBusy(this.world, this.at(name).process as Process, load);
    this.heals.push(busy.end);
    return busy;
  }

  /** Makes this node's hostname resolve to another node, or to none. */
  misroute(name: Name, to: Name | undefined): Heal {
    const { id, address } = this.at(name);
    const target = to === undefined ? NOWHERE : this.at(to).address;
    const correct = this.world.network.names.misroute(address, target);
    return this.#untilHealed(`the hostname of ${id} resolves to ${target}`, correct);
  }

  /** Sends a client request. The returned function reports whether it has succeeded. */
  ask(name: Name, kind: LoggedOperation["kind"], key: string): () => boolean {
    const { id, slot } = this.at(name);
    const operation = this.clients.ask({ slot, kind, key });
    this.world.trace.log(`client request to ${id}: ${kind} ${key} ${nameOf(operation.value)}`);
    return () => operation.outcome === "ok";
  }

  /** Sends a write to this node, which forwards it unless it leads. */
  forward(name: Name, kind: Kind): LedgerRequest {
    return this.world.forwarded.ask(this.at(name).slot, kind);
  }

  /** Waits for the reply, which must not be indeterminate. */
  expectReply(request: LedgerRequest): void {
    this.until(`${request.name} has its reply`, () => request.outcome !== undefined);
    if (request.outcome !== "unknown") return;
    this.world.broken(
      "forwarded",
      `${request.name} is indeterminate, although a leader was available`,
    );
  }

  /** See FaultyNetwork.breakCalls. */
  breakCalls(from: Name, to: Name): Heal {
    const route = { from: this.at(from).slot, to: this.at(to).slot };
    const deliver = this.world.network.breakCalls(route);
    return this.#untilHealed(`call link breaks: ${formatRoutes([route])}`, deliver);
  }

  /** Blocks all messages on these routes. */
  cutRoutes(routes: readonly Route[]): Heal {
    return this.#untilHealed(`cut: ${formatRoutes(routes)}`, this.world.network.cuts.cut(routes));
  }

  #untilHealed(fault: string, heal: Heal): Heal {
    this.heals.push(heal);
    this.world.trace.log(fault);
    return heal;
  }
}
