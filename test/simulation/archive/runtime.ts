/** Lets the asynchronous code of the commands run within a simulated run. */
import type { Random } from "#base/random.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { type CallEnd, callNode } from "../world/node-call.ts";
import type { World } from "../world/world.ts";

const COMMAND_MS_MAX = 120_000;

/** A run is one synchronous call, so it never sees a real timer or the result of another thread. */
export function simulateRuntime({ clock }: World): Disposable {
  const { sleep, zstdCompress } = Bun;
  const simulated: Pick<typeof Bun, "sleep" | "zstdCompress"> = {
    sleep: (ms) => new Promise((resolve) => clock.after(Number(ms), resolve)),
    zstdCompress: async (data, options) => Bun.zstdCompressSync(data, options),
  };
  Object.assign(Bun, simulated);
  return { [Symbol.dispose]: () => void Object.assign(Bun, { sleep, zstdCompress }) };
}

/** Sends a request to this process, and to no later one of its machine. */
export function request<Answer>(
  world: World,
  process: SimulatedProcess,
  random: Random,
  perform: () => Promise<Answer>,
): Promise<CallEnd<Answer | undefined>> {
  const { promise, resolve } = Promise.withResolvers<CallEnd<Answer | undefined>>();
  callNode(world, {
    slot: process.slot,
    latency: random.next(),
    perform: async (reached) => (reached === process ? perform() : undefined),
    // The client must not go on within the node's step.
    ended: (end) => world.clock.after(0, () => resolve(end)),
  });
  return promise;
}

/** Runs the world until an operator's command has ended. */
export function runCommand(world: World, command: () => Promise<void>): void {
  let hasEnded = false;
  command().then(
    () => {
      hasEnded = true;
    },
    (error) => world.unexpectedError("a command on the archive", error),
  );
  if (world.runUntil(() => hasEnded, COMMAND_MS_MAX)) return;
  world.broken("archive", `a command on the archive did not end within ${COMMAND_MS_MAX} ms`);
}
