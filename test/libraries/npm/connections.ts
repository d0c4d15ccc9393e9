/** Redis clients with their default settings, and HTTP servers, that close with a scenario. */
import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { HOST } from "../places.ts";

export class Connections extends DisposableStack {
  ioredis(port: number): Redis {
    return this.adopt(new Redis({ host: HOST, port }), (client) => client.disconnect());
  }

  async nodeRedis(port: number) {
    const client = await createClient({ url: `redis://${HOST}:${port}` }).connect();
    return this.adopt(client, () => client.destroy());
  }

  /** Returns the server's URL. */
  async listen(server: Server): Promise<string> {
    await once(server.listen(0, HOST), "listening");
    this.defer(() => server.close().closeAllConnections());
    return `http://${HOST}:${(server.address() as AddressInfo).port}`;
  }
}
