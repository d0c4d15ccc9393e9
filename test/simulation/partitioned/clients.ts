/** The plain clients of a cluster. They use any worker, and also send local reads and listings. */

import type { Writes } from "#core/contracts/interfaces/service.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { deleteAt, putAt } from "../../support/in-process/writes.ts";
import { Clients } from "../clients.ts";
import { chance, pick } from "../draw.ts";
import { type LoggedOperation, nameOf } from "../invariants/operation-log.ts";
import { isClientError } from "../world/node-call.ts";
import type { ClusterWorld } from "./world/cluster-world.ts";
import type { WorkerProcess } from "./world/surroundings.ts";
import type { WorkerMachine } from "./world/worker-machine.ts";

/** The fraction of requests that are local reads or lists, which are not part of the history. */
const ASIDE = 0.15;

export class ClusterClients extends Clients<WorkerMachine> {
  protected readonly preferred: number[];
  readonly #world: ClusterWorld;

  constructor(world: ClusterWorld) {
    super(world);
    this.#world = world;
    this.preferred = Array.from({ length: world.parameters.clients.count }, () => this.anySlot());
  }

  protected override next(client: number, slot: number): void {
    if (chance(this.random, ASIDE)) {
      this.#askAside(slot);
      this.later(client);
    } else {
      super.next(client, slot);
    }
  }

  protected async perform(process: WorkerProcess, operation: LoggedOperation) {
    const world = this.#world;
    const { service } = process.worker;
    const { key, kind, value } = operation;
    if (kind === "read") {
      return (await service.readLinearizable(key))?.value;
    }
    const watched: Writes = { execute: (asked) => world.execute(process, service, asked) };
    if (kind === "write") {
      await putAt(watched, key, value as string);
      return undefined;
    }
    const { existed, entry } = await deleteAt(watched, key);
    if (existed && entry !== undefined) {
      world.removed(operation, entry);
    }
    return undefined;
  }

  /** Sends a local read or a list. It must return no refused write and no unwritten value. */
  #askAside(slot: number): void {
    const { process } = this.#world.machine(slot);
    const { random } = this;
    const key = pick(random, this.#world.keys.client);
    const lists = chance(random, 0.5);
    process?.gate.run(() => {
      const { service } = process.worker;
      const ask = async () =>
        lists
          ? (await service.list({ prefix: "", after: null, limit: 100 })).items
          : [await service.readLocal(key)];
      ask().then(
        (items) => this.#seen(process, items),
        (error) => isClientError(error) || this.#world.unexpectedError(process.name, error),
      );
    });
  }

  #seen({ machine }: WorkerProcess, items: readonly (Entry | undefined)[]): void {
    const { log, restoring } = this.#world;
    // A listing that is still running may find the keys that are written after the final checks.
    for (const item of restoring ? [] : items) {
      if (item?.value === undefined || this.#world.isCheckedElsewhere(item.key)) {
        continue;
      }
      const writer = log.writerOf(item.value);
      if (writer?.key !== item.key) {
        this.#world.broken("invented", `${machine.id} returned ${nameOf(item.value)}`, item.key);
      } else if (writer.outcome === "refused") {
        const what = `${machine.id} returned ${nameOf(item.value)}, which was refused`;
        this.#world.broken("refused", what, item.key);
      }
    }
  }
}
