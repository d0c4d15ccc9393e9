/** Request forwarding between simulated workers: real calls for keys, and simulated HTTP. */

import { silentLogger } from "#base/logging/log.ts";
import type { ForwardPort, Sent } from "#core/contracts/interfaces/forward-port.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { Version } from "#core/entries/formats/version.ts";
import type { Node } from "#core/replication/node/node.ts";
import { Callee } from "#core/routing/calls/callee.ts";
import { linkedForward } from "#core/routing/calls/caller.ts";
import type { Returned } from "#playground/simulation/http-calls.ts";
import { liveOf } from "../../../support/checks/live-entries.ts";
import { realCallTimeoutOf } from "../../forwarded/parameters.ts";
import { isClientError } from "../../world/node-call.ts";
import type { Surroundings, WorkerProcess } from "./surroundings.ts";

/** Creates the port through which this process forwards requests. */
export function createForwardPort(
  world: Surroundings,
  from: WorkerProcess,
  node: Node,
): ForwardPort {
  const send = <T>(
    to: string,
    ask: (service: KvService, target: WorkerProcess) => T | Promise<T>,
  ): Promise<Sent<T>> =>
    new Promise((resolve) => {
      const machine = world.machines.find(({ address }) => address === to);
      if (machine === undefined) {
        resolve({ kind: "unsent" });
        return;
      }
      const giveUp = from.clock.after(world.parameters.calls.forwardTimeoutMs, () =>
        resolve({ kind: "lost" }),
      );
      world.calls.make({
        from,
        to: machine.slot,
        target: () => machine.target,
        mayComeTwice: false,
        // Async, so that a synchronous exception becomes a rejection.
        perform: async (target: WorkerProcess) =>
          ask(target.worker.service.partitioned.here, target),
        returned: (returned) => {
          giveUp();
          resolve(sentOf(world, machine.id, returned));
        },
      });
    });
  return {
    ...linkedForward({
      node,
      network: world.network.endpoint(from),
      clock: node.clock,
      timeoutMs: realCallTimeoutOf(world.parameters) ?? world.parameters.calls.forwardTimeoutMs,
    }),
    list: (to, options) =>
      send(to, async (service) => {
        const page = await service.list(options);
        return { ...page, items: page.items.map(asOverHttp) };
      }),
    async *dump(to, partition) {
      yield send(to, async (_service, { worker }) => {
        const entries = worker.service.partitioned.entries(partition);
        return liveOf(entries).map(asOverHttp);
      });
    },
    usagePage: (to, step) =>
      send(to, async (_service, { worker }) => worker.service.partitioned.usagePage(step)),
    deleteBatch: (to, step) => send(to, async (service) => service.deleteBatch(step)),
    hold: (to, call) =>
      send(to, async (_service, { worker }) => worker.service.partitioned.hold(call)),
    watch: () => {
      throw new Error("simulated clients do not watch a partitioned cluster");
    },
  };
}

/** Serves the calls to this process, and records what they write. */
export function createCallee(world: Surroundings, process: WorkerProcess): Callee {
  const { worker, name } = process;
  const { clock } = worker.node;
  const { here } = worker.service.partitioned;
  return new Callee({
    node: worker.node,
    clock,
    maxValueBytes: 2 ** 26,
    service: {
      execute: (transaction) => world.execute(process, here, transaction),
      block: (wait) => here.block(wait),
      settle: (request) => here.settle(request),
      readLocal: (key) => here.readLocal(key),
      readLinearizable: (key) => here.readLinearizable(key),
    },
    logger: {
      ...silentLogger,
      error: (_event, fields) => world.unexpectedError(name, fields?.stack),
    },
  });
}

function sentOf<T>(world: Surroundings, to: string, returned: Returned<T>): Sent<T> {
  if (returned.kind !== "threw") {
    return returned;
  }
  const { error } = returned;
  if (isClientError(error)) {
    return { kind: "error", error };
  }
  world.unexpectedError(to, error);
  return { kind: "lost" };
}

/** HTTP responses omit the fractional part of an epoch. */
function asOverHttp<T extends Version>(entry: T): T {
  return { ...entry, epoch: Math.floor(entry.epoch) };
}
