/** Causes large catch-ups and interrupts them, because the other faults rarely do either. */
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { chance, logUniform, pick } from "../draw.ts";
import type { FaultInjector } from "../faults/injector.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import { DiskWithFiles } from "./disk-with-files.ts";

const EVERY_MS = 100;
/** The chances in each interval that a node goes away, and that one with a file has a fault. */
const CHANCES = { absence: 0.08, withFile: 0.15 };
/** The chance that the sender or the receiver of such a message has a fault. */
const TRIGGERS: Partial<Record<PeerMessage["type"], number>> = { offerSnapshot: 0.05, image: 0.03 };

export function startBulkFaults<M extends NodeMachine>(injector: FaultInjector<M>): void {
  const { world, victims } = injector;
  const { seed, limits, targeting } = world.parameters;
  if (limits.bulkEntries === undefined || targeting === 0) return;
  const random = createStream(seed, "bulk faults");
  const interrupt = (machine: M) => {
    if (!injector.working || !victims.mayDie(machine)) return;
    pick(random, [
      () => injector.die(machine, "process"),
      () => injector.die(machine, "machine"),
      () => injector.crashAtCommit(machine),
      () => injector.fillDisk(machine),
      () => injector.breakLinks(),
    ])();
  };
  const followers = new Set<M>();
  world.listeners.push(({ type }, from, to) => {
    if (type === "acknowledge") followers.add(world.machine(from));
    const share = TRIGGERS[type];
    if (share === undefined || !chance(random, share)) return;
    world.clock.after(random.next() * 5, () => interrupt(world.machine(pick(random, [from, to]))));
  });
  const stop = world.clock.every(EVERY_MS, () => {
    if (followers.size > 0 && chance(random, CHANCES.absence)) {
      injector.die(pick(random, [...followers]), "process", logUniform(random, 50, 500));
    }
    followers.clear();
    for (const machine of world.machines) {
      const hasFile = machine.disk instanceof DiskWithFiles && machine.disk.hasAdoptedFile;
      if (hasFile && chance(random, CHANCES.withFile)) interrupt(machine);
    }
  });
  injector.lasting(Number.POSITIVE_INFINITY, stop);
}
