/** The plain clients of a group. Each prefers the node that it believes to be the leader. */

import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { deleteAt, putAt, type WriteAnswer } from "../support/in-process/writes.ts";
import { Clients } from "./clients.ts";
import type { LoggedOperation } from "./invariants/operation-log.ts";
import { isSame } from "./invariants/state-watch.ts";
import type { Member } from "./world/member.ts";
import { isClientError } from "./world/node-call.ts";
import type { World } from "./world/world.ts";

export class GroupClients extends Clients<Member> {
  protected readonly preferred: number[];
  readonly #world: World;

  constructor(world: World) {
    super(world);
    this.#world = world;
    this.preferred = new Array(world.parameters.clients.count).fill(0);
  }

  /** A client that has just followed a leader hint keeps it. */
  protected override failed(client: number, slot: number): void {
    if (this.preferred[client] === slot) super.failed(client, slot);
  }

  protected async perform(process: SimulatedProcess, operation: LoggedOperation) {
    try {
      return await this.#send(process, operation);
    } catch (error) {
      const leader = isClientError(error) && process.gate.alive && error.details.leader;
      const hinted = this.#world.machines.find(({ address }) => address === leader);
      if (hinted !== undefined) this.preferred[operation.client] = hinted.slot;
      throw error;
    }
  }

  async #send(process: SimulatedProcess, operation: LoggedOperation): Promise<string | undefined> {
    const service = this.#world.serviceOf(process);
    const { key, kind, value } = operation;
    if (kind === "read") {
      return (await service.readLinearizable(key))?.value;
    }
    if (kind === "write") {
      const answer = await putAt(service, key, value as string);
      this.#acknowledged(process, operation, answer);
      return undefined;
    }
    const before = process.service.readLocal(key);
    const removal = deleteAt(service, key);
    const after = process.service.readLocal(key);
    if (after !== undefined && !isSame(after, before) && after.value === undefined) {
      this.#world.watch.removed(operation, after);
    }
    const { existed, entry, acks, required } = await removal;
    if (existed && entry !== undefined) {
      this.#world.watch.removed(operation, entry);
      this.#acknowledged(process, operation, { entry, acks, required });
    }
    return undefined;
  }

  #acknowledged(process: SimulatedProcess, operation: LoggedOperation, answer: WriteAnswer): void {
    // A dead process cannot respond, even if its pending code still runs.
    if (process.gate.alive && operation.outcome === undefined) {
      this.#world.acknowledgements.came(process.name, operation, answer);
    }
  }
}
