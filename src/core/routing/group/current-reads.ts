/** How a member makes sure that a read sees every write that was acknowledged before it began. */

import type { Freshness, KvService, Writes } from "../../contracts/interfaces/service.ts";
import { failAsRead, type TransactionAnswer } from "../../contracts/requests/transaction.ts";
import { generationOf } from "../../entries/formats/epoch.ts";
import type { Node } from "../../replication/node/node.ts";
import { requestTimeoutOf } from "../../replication/options.ts";
import { NO_TIME_LEFT } from "../refusals.ts";
import { type GroupTopology, ONLY } from "./topology.ts";

export function currentReads(
  { group, journal, settings }: Node,
  topology: GroupTopology,
  service: Writes & Pick<KvService, "waitForVersion">,
): Required<Pick<KvService, "readBarrier" | "holdsLease" | "untilCurrent">> {
  const readBarrier: KvService["readBarrier"] = (reader) => {
    // A node with a failed disk follows no leader, so its reads would wait in vain.
    if (journal.failure !== undefined) topology.checkReadable();
    return group.barriers.request(reader);
  };
  return {
    readBarrier,
    holdsLease: () => group.leader?.lease.holds() === true,
    async untilCurrent() {
      const barrier = Promise.withResolvers<Freshness>();
      if ((readBarrier(barrier.resolve) ?? (await barrier.promise)) === "behind") {
        const { epoch = 0, sequence = 0 } = (await confirmLeader(service)).span?.to ?? {};
        await service.waitForVersion("", { epoch: generationOf(epoch), sequence });
      }
      // A watch shows only what this node knows to be committed.
      if (!(await group.watches.waitForCommit(requestTimeoutOf(settings)))) throw NO_TIME_LEFT;
    },
  };
}

/** Runs an empty transaction, which a leader answers only once its followers have confirmed it. */
export async function confirmLeader(service: Writes): Promise<TransactionAnswer> {
  const empty = { conditions: [], operations: [], unversioned: true, partition: ONLY };
  return await service.execute(empty).catch(failAsRead);
}
