/** The `hello` of a test that plays a node. */
import type { HelloMessage } from "#core/contracts/protocol/messages.ts";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";

export function helloOf(node: string, changes: Partial<HelloMessage> = {}): HelloMessage {
  return {
    type: "hello",
    cluster: "test",
    node,
    address: `http://${node}`,
    instance: node,
    purpose: "replication",
    asksToJoin: false,
    build: undefined,
    hasDisk: false,
    leaderPriority: 1,
    featureLevelMax: FEATURE_LEVEL_MAX,
    ...changes,
  };
}
