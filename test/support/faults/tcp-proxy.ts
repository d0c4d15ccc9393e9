/** The sockets of a TCP proxy in front of local ports. A subclass decides how the bytes cross. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";

const host = "127.0.0.1";

interface Route {
  /** By default, any free port. */
  readonly ownPort?: number | undefined;
  /** Called for each new connection. Without a port, the connection is closed at once. */
  targetPort(): number | undefined;
  /** Passes on the bytes of a new connection, in both directions. */
  join(client: Socket, server: Socket): void;
  /** Whether `join` also passes on the close. Otherwise either side's close ends both at once. */
  readonly passesClose?: boolean;
}

export abstract class TcpProxy implements Disposable {
  readonly #listeners: Server[] = [];
  readonly #sockets = new Set<Socket>();

  /** Closes the open connections. Later ones work again. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  [Symbol.dispose](): void {
    this.cut();
    for (const listener of this.#listeners) listener.close();
  }

  /** Resolves to the proxy's own port once it listens. It keeps no process alive. */
  protected async serve({ ownPort = 0, targetPort, join, passesClose = false }: Route) {
    const options = { noDelay: true, allowHalfOpen: passesClose };
    const listener = createServer(options, (client) => {
      const port = targetPort();
      if (port === undefined) return void client.destroy();
      const server = connect({ ...options, host, port });
      for (const socket of [client, server]) {
        this.#sockets.add(socket);
        // An error also closes the socket.
        socket.on("error", () => {});
        socket.on("close", () => {
          this.#sockets.delete(socket);
          if (!passesClose) (socket === client ? server : client).destroy();
        });
      }
      join(client, server);
    });
    this.#listeners.push(listener);
    await once(listener.listen(ownPort, host), "listening");
    return (listener.unref().address() as AddressInfo).port;
  }
}
