/** The relay, a group that only passes bytes on (../relay/relay.ts). */
import { join } from "node:path";
import { RUNTIME_ENVIRONMENT as environment } from "../../../src/base/runtime-environment.ts";
import { freePorts, HOST } from "../../cluster/node-process.ts";
import { type Deployment, type Place, REPLICAS } from "./deployment.ts";
import { PeerGroup } from "./peer-group.ts";

const SCRIPT = join(import.meta.dir, "../relay/relay-main.ts");

/** Resolves when its leader listens. */
export async function startRelay(
  protocol: "RESP" | "HTTP",
  { logDirectory, quorum }: Place,
): Promise<Deployment> {
  const [first = 0, ...followers] = freePorts(REPLICAS + 1);
  const group = new PeerGroup(logDirectory);
  const nameOf = (port: number) => `relay${port - first}`;
  async function start(role: string, port: number, ...more: number[]): Promise<void> {
    const words = [process.execPath, SCRIPT, role, port, ...more].map(String);
    await group.start({ name: nameOf(port), words, environment });
    await group.isSo("the relay listens", async () => {
      const socket = await Bun.connect({ hostname: HOST, port, socket: { data() {} } }).catch(
        () => undefined,
      );
      socket?.end();
      return socket !== undefined;
    });
  }
  try {
    for (const port of followers) await start("follower", port);
    await start(protocol, first, quorum, ...followers);
  } catch (error) {
    await group.stop();
    throw error;
  }
  const leader = { host: HOST, port: first };
  return {
    description: `Bun ${Bun.version}, 1 leader, ${REPLICAS} followers, no store, over ${protocol}`,
    processIds: () => [first, ...followers].map((port) => group.idOf(nameOf(port))),
    targets: async () => ({ leader, all: [leader] }),
    // It is asked at its first quorum alone.
    setQuorum: async () => {},
    check: () => group.check(),
    stop: () => group.stop(),
  };
}
