/** A TCP proxy in front of a local port, which can lose what either side sends. */
import type { Socket } from "node:net";
import { TcpProxy } from "./tcp-proxy.ts";

export class CuttingProxy extends TcpProxy {
  /** Where new connections are passed on to. */
  port = 0;
  /** While set, the server's bytes are discarded. `cut` clears it. */
  losesReplies = false;
  /** How many more of the clients' bytes are passed on. */
  bytesLeft = Number.POSITIVE_INFINITY;
  /** How many more connections are passed on. Later ones are closed at once. */
  connectionsLeft = Number.POSITIVE_INFINITY;

  /** Resolves to the proxy's URL. */
  async listen(port: number, ownPort?: number): Promise<string> {
    this.port = port;
    const targetPort = () => (this.connectionsLeft-- > 0 ? this.port : undefined);
    const join = (client: Socket, server: Socket) => {
      client.on("data", (bytes: Buffer) => {
        if (this.bytesLeft > 0) server.write(bytes.subarray(0, this.bytesLeft));
        this.bytesLeft -= bytes.length;
      });
      server.on("data", (bytes) => this.losesReplies || client.write(bytes));
    };
    return `http://127.0.0.1:${await this.serve({ ownPort, targetPort, join })}`;
  }

  override cut(): void {
    super.cut();
    this.losesReplies = false;
  }
}
