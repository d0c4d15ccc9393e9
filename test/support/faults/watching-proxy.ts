/** A TCP proxy that changes no byte, but lets a test see and delay what the clients send. */
import type { Socket } from "node:net";
import { TcpProxy } from "./tcp-proxy.ts";

/** The client is not read again until the result has settled. */
type Before = (bytes: Buffer, client: Socket) => unknown;

export class WatchingProxy extends TcpProxy {
  /** How many of the server's bytes have been sent to the clients. */
  replyBytes = 0;

  /** Resolves to the proxy's own port. */
  listen(port: number, before: Before, ownPort?: number): Promise<number> {
    const join = (client: Socket, server: Socket) => {
      client.on("data", async (bytes: Buffer) => {
        client.pause();
        await before(bytes, client);
        if (!client.destroyed) server.write(bytes);
        client.resume();
      });
      server.on("data", (bytes: Buffer) => {
        client.write(bytes, () => (this.replyBytes += bytes.length));
      });
    };
    return this.serve({ ownPort, targetPort: () => port, join });
  }
}
