/** Breaks a run on purpose, to test its checkers. */
import type { ClientService, Sabotage } from "./world.ts";

/** Replaces some of the service methods that clients call, on every node. */
export function withService(change: (service: ClientService) => Partial<ClientService>): Sabotage {
  return {
    service: (service) => ({
      readLocal: (key) => service.readLocal(key),
      readLinearizable: (key) => service.readLinearizable(key),
      execute: (transaction) => service.execute(transaction),
      settle: (doubtful) => service.settle(doubtful),
      promote: (options) => service.promote(options),
      configure: (wanted) => service.configure(wanted),
      ...change(service),
    }),
  };
}
