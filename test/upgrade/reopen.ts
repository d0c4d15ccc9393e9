import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import type { Contents } from "./contents.ts";
import type { Fleet } from "./fleet.ts";
import { PREVIOUS } from "./releases.ts";

/** Ends all nodes and starts this build. After new writes, it kills them and starts them again. */
export async function reopen(
  fleet: Fleet,
  contents: Contents,
  signal: NodeJS.Signals = "SIGKILL",
  level = FEATURE_LEVEL_MAX,
): Promise<void> {
  await fleet.stopAll(signal);
  for (const isFirst of [true, false]) {
    await fleet.killAll();
    await fleet.startAll(KVNODE_COMMAND);
    await fleet.untilLevel(level);
    await contents.check(fleet);
    if (isFirst) await contents.add(fleet, PREVIOUS);
  }
}
