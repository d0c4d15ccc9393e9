/** Traffic on the links to other nodes, kept in plain counters between scrapes. */
import type { Registry } from "prom-client";
import { metricsIn } from "./process-metrics.ts";

/** Records the size in bytes of each message to or from another node. */
export interface LinkMeter {
  sent(bytes: number): void;
  received(bytes: number): void;
}

/** Defines the link metrics. `set` copies the counts to the registry. */
export function defineLinks(registry: Registry): LinkMeter & { set(): void } {
  const { total } = metricsIn(registry);
  const sent = total(
    "kvnode_link_sent_bytes_total",
    "Message bytes sent to other nodes, excluding network overhead.",
  );
  const received = total(
    "kvnode_link_received_bytes_total",
    "Message bytes received from other nodes, excluding network overhead.",
  );
  const messagesSent = total(
    "kvnode_link_sent_messages_total",
    "Messages sent to other nodes; one event loop turn sends one message per node.",
  );
  const messagesReceived = total(
    "kvnode_link_received_messages_total",
    "Messages received from other nodes.",
  );
  const outgoing = { bytes: 0, messages: 0 };
  const incoming = { bytes: 0, messages: 0 };
  return {
    sent(bytes) {
      outgoing.bytes += bytes;
      outgoing.messages += 1;
    },
    received(bytes) {
      incoming.bytes += bytes;
      incoming.messages += 1;
    },
    set() {
      sent(outgoing.bytes);
      messagesSent(outgoing.messages);
      received(incoming.bytes);
      messagesReceived(incoming.messages);
    },
  };
}
