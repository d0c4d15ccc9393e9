/** Makes some links use protocol 3, as during a rolling upgrade. */
import type { Tamper } from "#playground/simulation/faulty-network.ts";

/** The mark of protocol 4 in the `instance` of a `hello`; see replication/links/builds.ts. */
const MARK = /~4(?=~2$)/;

/**
 * Hides the mark in both directions on the links of the first `nodes` nodes, and then applies
 * `tamper`. The nodes still run this build, so only the conversion of messages is tested.
 */
export function withOldProtocol(nodes: number, tamper: Tamper | undefined): Tamper {
  return (message, from, to) => {
    const isOld = message.type === "hello" && from !== to && Math.min(from, to) < nodes;
    const said = isOld ? { ...message, instance: message.instance.replace(MARK, "") } : message;
    return tamper === undefined ? said : tamper(said, from, to);
  };
}
