/** etcd with its defaults: a write is acknowledged when a majority has it on disk. */
import { join } from "node:path";
import { freePorts, HOST } from "../../test/support/processes/free-port.ts";
import { Processes } from "../cluster/processes.ts";
import { type Deployment, type DeployOptions, fromProcesses, localTarget } from "./deployment.ts";

/** Many rounds of large values would exceed the default quota of 2 GiB. */
const QUOTA_BYTES = 8 * 2 ** 30;

interface MemberStatus {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

/** Resolves when all members agree on a leader. */
export async function startEtcd(members: number, options: DeployOptions): Promise<Deployment> {
  const ports = freePorts(2 * members);
  const clientPorts = ports.slice(0, members);
  const peerUrl = (index: number) => `http://${HOST}:${ports[members + index]}`;
  const cluster = clientPorts.map((_, index) => `etcd${index}=${peerUrl(index)}`).join(",");
  await using onError = new AsyncDisposableStack();
  const processes = onError.use(new Processes(options.logDirectory));
  for (const [index, port] of clientPorts.entries()) {
    const name = `etcd${index}`;
    const url = `http://${HOST}:${port}`;
    processes.startProgram(name, [
      ...["etcd", "--name", name, "--data-dir", join(options.directory, name)],
      ...["--listen-client-urls", url, "--advertise-client-urls", url],
      ...["--listen-peer-urls", peerUrl(index), "--initial-advertise-peer-urls", peerUrl(index)],
      ...["--initial-cluster", cluster, "--initial-cluster-token", `bench-${ports[0]}`],
      ...["--quota-backend-bytes", String(QUOTA_BYTES), "--logger", "zap", "--log-level", "error"],
    ]);
  }
  let leader = 0;
  const findLeader = () =>
    processes.until("etcd to elect a leader", async () => {
      const all = await Promise.all(clientPorts.map(statusOf));
      leader = all.findIndex(({ header }) => all.every((each) => each.leader === header.member_id));
      return leader >= 0;
    });
  const leaderFirst = <Item>(all: readonly Item[]) => [
    ...all.slice(leader),
    ...all.slice(0, leader),
  ];
  await findLeader();
  const version = /etcd Version: (\S+)/.exec(await Bun.$`etcd --version`.text())?.[1];
  onError.move();
  return {
    ...fromProcesses(processes, () => leaderFirst(processes.names)),
    description: `etcd ${version} on disk over gRPC, members: ${members}`,
    onBun: false,
    async connect({ conditional = false }) {
      await findLeader();
      // Serializable reads are local, like those of kvnode and Redis.
      const protocol = { name: "etcd-grpc", serializable: true, conditional } as const;
      return { protocol, targets: leaderFirst(clientPorts).map(localTarget) };
    },
  };
}

async function statusOf(port: number): Promise<MemberStatus> {
  const request = { method: "POST", body: "{}", signal: AbortSignal.timeout(2_000) };
  const response = await fetch(`http://${HOST}:${port}/v3/maintenance/status`, request);
  return (await response.json()) as MemberStatus;
}
