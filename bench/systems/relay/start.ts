/** Starts the relay: a group that exchanges the messages of a write but stores nothing. */
import { join } from "node:path";
import { RUNTIME_ENVIRONMENT } from "../../../src/base/runtime-environment.ts";
import { freePorts } from "../../cluster/node-process.ts";
import { Processes } from "../../cluster/processes.ts";
import { type Deployment, type DeployOptions, fromProcesses, localTarget } from "../deployment.ts";

const SCRIPT = join(import.meta.dir, "relay-main.ts");

export async function startRelay(
  protocol: "RESP" | "HTTP",
  { logDirectory, followers, quorum }: DeployOptions,
): Promise<Deployment> {
  const ports = freePorts(followers + 1);
  const [leader = 0, ...others] = ports;
  await using onError = new AsyncDisposableStack();
  const processes = onError.use(new Processes(logDirectory));
  async function start(role: string, port: number, ...more: number[]): Promise<void> {
    const command = [process.execPath, SCRIPT, role, port, ...more].map(String);
    processes.start(`relay${port}`, command, RUNTIME_ENVIRONMENT);
    await processes.until("the relay to listen", async () => {
      (await Bun.connect({ ...localTarget(port), socket: { data() {} } })).end();
      return true;
    });
  }
  for (const port of others) await start("follower", port);
  await start(protocol, leader, quorum, ...others);
  onError.move();
  return {
    ...fromProcesses(processes, () => ports.map((port) => `relay${port}`)),
    description: `relay over ${protocol}, followers: ${followers}, write quorum: ${quorum}`,
    onBun: true,
    connect: async () => ({
      protocol: protocol === "RESP" ? { name: "redis", replicas: quorum } : { name: "kvnode" },
      targets: [localTarget(leader)],
    }),
  };
}
