/** A TCP proxy that delays both directions, like the network between two sites. */
import { connect, createServer, type Server, type Socket } from "node:net";
import { freePorts, HOST } from "../../test/support/processes/free-port.ts";

export class DelayingProxy implements Disposable {
  /** The one-way delay. It may change at any time, and never reorders data. */
  delayMs: number;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();

  constructor(delayMs = 0) {
    this.delayMs = delayMs;
  }

  /**
   * Returns a new port that leads to `targetPort`. With a `trigger`, a connection is delayed only
   * after it has sent that text.
   */
  open(targetPort: number, trigger = ""): number {
    const [port = 0] = freePorts(1);
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: HOST, port: targetPort, noDelay: true });
      let isDelayed = false;
      near.on("data", (bytes) => {
        isDelayed ||= bytes.includes(trigger);
      });
      const delayMs = () => (isDelayed ? this.delayMs : 0);
      this.#forward(near, far, delayMs);
      this.#forward(far, near, delayMs);
    });
    this.#servers.push(server.listen(port, HOST));
    return port;
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(from: Socket, to: Socket, delayMs: () => number): void {
    this.#sockets.add(from);
    let sent: Promise<unknown> = Promise.resolve();
    from.on("data", (bytes) => {
      // A timer is used even without a delay, so that the proxy does the same work.
      sent = Promise.all([sent, Bun.sleep(delayMs())]).then(() => to.write(bytes));
    });
    // An error also closes the socket.
    from.on("error", () => {});
    from.on("close", () => {
      this.#sockets.delete(from);
      to.destroy();
    });
  }
}
