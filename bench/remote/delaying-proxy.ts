/** A TCP proxy that delays both directions, like the network between two sites. */
import { connect, createServer, type Server, type Socket } from "node:net";
import { HOST } from "../cluster/node-process.ts";

export class DelayingProxy implements Disposable {
  /** The one-way delay. It may change at any time, and never reorders data. */
  delayMs = 0;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  constructor(port: number, targetPort: number) {
    this.#server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: HOST, port: targetPort, noDelay: true });
      this.#forward(near, far);
      this.#forward(far, near);
    }).listen(port, HOST);
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    let sent: Promise<unknown> = Promise.resolve();
    from.on("data", (bytes) => {
      // A timer is used even without a delay, so that the proxy does the same work.
      sent = Promise.all([sent, Bun.sleep(this.delayMs)]).then(() => to.write(bytes));
    });
    // An error also closes the socket.
    from.on("error", () => {});
    from.on("close", () => {
      this.#sockets.delete(from);
      to.destroy();
    });
  }
}
