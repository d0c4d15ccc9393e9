/** What goes over the links to other nodes, in plain numbers until somebody asks. */
import type { Registry } from "prom-client";
import { metricsIn } from "./process-metrics.ts";

/** Takes note of messages to and from other nodes, in bytes as they leave and come. */
export interface LinkMeter {
  sent(bytes: number): void;
  received(bytes: number): void;
}

/** The metrics of the links; `set` hands over what was counted. */
export function defineLinks(registry: Registry): LinkMeter & { set(): void } {
  const { total } = metricsIn(registry);
  const sent = total(
    "kvnode_link_sent_bytes_total",
    "Bytes of messages to other nodes of the cluster, without the network's own.",
  );
  const received = total(
    "kvnode_link_received_bytes_total",
    "Bytes of messages from other nodes of the cluster, without the network's own.",
  );
  const messagesSent = total(
    "kvnode_link_sent_messages_total",
    "Messages to other nodes of the cluster; what a turn says to one of them is one.",
  );
  const messagesReceived = total(
    "kvnode_link_received_messages_total",
    "Messages from other nodes of the cluster.",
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
