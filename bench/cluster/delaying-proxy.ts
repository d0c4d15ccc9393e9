/** A TCP proxy that delays both directions, like the network between two sites. */
import type { Socket } from "node:net";
import { TcpProxy } from "../../test/support/faults/tcp-proxy.ts";
import { freePort } from "../../test/support/processes/free-port.ts";

export class DelayingProxy extends TcpProxy {
  /** The one-way delay. It may change at any time, and never reorders data. */
  delayMs: number;

  constructor(delayMs = 0) {
    super();
    this.delayMs = delayMs;
  }

  /**
   * Returns a new port that leads to `port`. With a `trigger`, a connection is delayed only
   * after it has sent that text.
   */
  open(port: number, trigger = ""): number {
    const ownPort = freePort();
    const join = (client: Socket, server: Socket) => {
      let isDelayed = false;
      client.on("data", (bytes) => {
        isDelayed ||= bytes.includes(trigger);
      });
      const delayMs = () => (isDelayed ? this.delayMs : 0);
      forward(client, server, delayMs);
      forward(server, client, delayMs);
    };
    void this.serve({ ownPort, targetPort: () => port, join });
    return ownPort;
  }
}

function forward(from: Socket, to: Socket, delayMs: () => number): void {
  let sent: Promise<unknown> = Promise.resolve();
  from.on("data", (bytes) => {
    // A timer is used even without a delay, so that the proxy does the same work.
    sent = Promise.all([sent, Bun.sleep(delayMs())]).then(() => to.write(bytes));
  });
}
