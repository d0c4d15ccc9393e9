/** Starts the relay: a group that exchanges the messages of a request but stores nothing. */
import { join } from "node:path";
import { RUNTIME_ENVIRONMENT } from "#tools/lab/cluster/runtime-environment.ts";
import { freePorts, HOST } from "../../../test/support/processes/free-port.ts";
import { Processes } from "../../cluster/processes.ts";
import { redis } from "../../load/protocols/redis.ts";
import { Workload } from "../../load/workload.ts";
import type { ResolvedPoint } from "../../workloads.ts";
import { type Deployment, type DeployOptions, fromProcesses, localTarget } from "../deployment.ts";

const SCRIPT = join(import.meta.dir, "relay-main.ts");
/** The size in a frame of an entry's header and a 12-byte key. */
const ENTRY_OVERHEAD_BYTES = 39;

/** All requests of a workload have the same size and get the same reply. */
export type Shape = ReturnType<typeof shapeOf>;

function shapeOf(point: ResolvedPoint, replicas: number) {
  const { valueBytes, pipeline = 1 } = point;
  const reads = point.readShare === 1 && !point.fill;
  const protocol = redis({ replicas });
  const workload = new Workload({ ...point, keys: 1 }, { protocol, targets: 1 });
  const written = point.increment ? ":1\r\n" : "+OK\r\n";
  const each = reads ? `$${valueBytes}\r\n${"x".repeat(valueBytes)}\r\n` : written;
  return {
    reads,
    requestBytes: workload.request(0).length,
    entryBytes: reads ? 1 : pipeline * (ENTRY_OVERHEAD_BYTES + valueBytes),
    reply: each.repeat(pipeline) + (reads ? "" : `:${replicas}\r\n`),
  };
}

export async function startRelay(
  protocol: "RESP" | "HTTP",
  { logDirectory, followers, quorum }: DeployOptions,
): Promise<Deployment> {
  // Each process has three consecutive ports: for clients, for peers and for the shape.
  const ports = freePorts(3 * (followers + 1)).filter((_, index) => index % 3 === 0);
  const peerPorts = ports.map((port) => port + 1);
  await using onError = new AsyncDisposableStack();
  const processes = onError.use(new Processes(logDirectory));
  for (const [slot, port] of ports.entries()) {
    const [role, ...peers] =
      slot === 0 ? [protocol, quorum, ...peerPorts.slice(1)] : ["follower", 1, peerPorts[0]];
    const command = [process.execPath, SCRIPT, role, port, port + 1, ...peers].map(String);
    processes.startProgram(`relay${slot}`, command, RUNTIME_ENVIRONMENT);
  }
  async function connect(point: ResolvedPoint): ReturnType<Deployment["connect"]> {
    const request = { method: "PUT", body: JSON.stringify(shapeOf(point, quorum)) };
    await processes.until("the relay to listen", async () => {
      for (const port of ports) await fetch(`http://${HOST}:${port + 2}`, request);
      return true;
    });
    return {
      protocol: protocol === "RESP" ? { name: "redis", replicas: quorum } : { name: "kvnode" },
      targets: ports.slice(point.atFollower ? 1 : 0).map(localTarget),
    };
  }
  onError.move();
  return {
    ...fromProcesses(processes),
    description: `relay over ${protocol}, followers: ${followers}, write quorum: ${quorum}`,
    onBun: true,
    connect,
  };
}
