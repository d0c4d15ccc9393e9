/** Runs a leader or follower process until it is asked to stop. */

import { poll } from "#base/clock.ts";
import { checkLoneData } from "#core/replication/node/lone-data.ts";
import { MembershipCheck } from "#core/replication/node/membership-check.ts";
import { Node } from "#core/replication/node/node.ts";
import { AutoJoin } from "#core/routing/group/auto-join.ts";
import { createForwardingService, createRedirectingService } from "#core/routing/group/service.ts";
import { groupDirectory } from "#core/routing/peers/directory.ts";
import { unloadedInDataDirectory } from "../config/redis-files.ts";
import { isStrict } from "../config/security.ts";
import type { GroupNodeSettings } from "../config/settings.ts";
import { refuseLeftoverOfSingleNode, refuseLeftoverOfSmallerGroup } from "./default-directory.ts";
import type { Extension } from "./extension.ts";
import { createForward } from "./forward.ts";
import { DRAIN_MS, servePeerNode } from "./peer-node.ts";
import type { ServeInput } from "./process.ts";

/** How long a stopping leader waits for its handover to complete. */
const HAND_OVER_MS = 2_000;
/**
 * How long a stopping leader waits for its internal writes, such as expiry, to commit. Until they
 * do, it can't save the memory image that speeds up the next start.
 */
const OWN_WRITES_MS = 200;

/** Throws CommandError if the port, the directory or a setting is unusable. */
export function serveGroupNode(
  options: ServeInput<GroupNodeSettings>,
  extension?: Extension,
): Promise<void> {
  const { configured } = options;
  const autoFailover = configured.failoverMs !== undefined;
  return servePeerNode({
    ...options,
    extension,
    create: (parts) => {
      const overTls = configured.security.tls.TLS_CERT !== undefined;
      const settings = {
        ...parts.settings,
        overTls,
        unixClock: extension?.unixClock !== undefined,
      };
      const node = new Node({ ...parts, settings });
      const { clock } = node;
      const forward = createForward(node, parts.network);
      const anyKey = createForwardingService(node, { forward, clock });
      const unloadedData = extension
        ? extension.unloadedData
        : () => unloadedInDataDirectory(parts.settings);
      const membership = new MembershipCheck({ ...parts, node, clock, unloadedData });
      let handedOver: Promise<boolean> | undefined;
      async function handOver(): Promise<boolean> {
        const { group } = node;
        const led = group.leader !== undefined;
        membership.stop();
        await node.handOver(HAND_OVER_MS);
        return led && group.follower.leadership !== undefined;
      }
      return {
        node,
        directory: groupDirectory(node),
        here: anyKey.here,
        service: autoFailover ? anyKey : createRedirectingService(node, anyKey),
        anyKey,
        async prepare() {
          checkLoneData(node);
          refuseLeftoverOfSingleNode(node, configured);
          refuseLeftoverOfSmallerGroup(node, configured);
          anyKey.watchOutages();
          membership.start();
          // Check whether this node already belongs to a group, unless the OS has just chosen its
          // port (PORT=0), which no group can know.
          if (configured.port !== 0) await membership.listen();
        },
        start() {
          node.start();
          if (isStrict(configured.security.peerSecrets)) new AutoJoin(node, parts.logger).start();
        },
        handOver: () => (handedOver = handOver()),
        end: async () => {
          await (handedOver ?? handOver());
          await node.drain(DRAIN_MS);
          node.group.leader?.storeClockStep();
          const isSettled = () => node.group.leader === undefined || !node.group.replica.isDirty;
          await poll(clock, isSettled, { timeoutMs: OWN_WRITES_MS });
          node.journal.storeLastTurn();
          node.stop();
          forward.close();
        },
      };
    },
  });
}
