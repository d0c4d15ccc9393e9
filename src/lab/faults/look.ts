/** Collects the current status of all nodes, and each node's value for one key. */
import { FORWARDED_HEADER } from "../../api/forward-port.ts";
import type { LabView, SeenNode } from "../../api/lab-view.ts";
import { partitionIn } from "../../api/placement.ts";
import type { WorkerStatus } from "../../api/status.ts";
import type { LabNode, LocalLab } from "./local-lab.ts";

/** A slower node is shown as unresponsive. The page polls again after each response. */
const REQUEST_TIMEOUT_MS = 700;

/** With this header, a worker responds from its own replica and does not forward the request. */
const FOR_ITSELF = { [FORWARDED_HEADER]: "laboratory" };

export async function lookAt(lab: LocalLab, key: string | undefined): Promise<LabView> {
  const { partitioned } = lab;
  const look = partitioned ? lookAtWorker : lookAtNode;
  const nodes = await Promise.all(
    lab.nodes.map(async (node) => {
      return node.state === "running" ? { ...node, ...(await look(node, key || undefined)) } : node;
    }),
  );
  const names = nodes.map(({ name }) => name);
  const links = names.flatMap((from) =>
    names.flatMap((to) => {
      const fault = lab.faultOf(from, to);
      return fault === undefined ? [] : [{ from, to, ...fault }];
    }),
  );
  return { partitioned, nodes, links };
}

type Seen = Pick<SeenNode, "status" | "held" | "copy">;

async function lookAtNode({ url }: LabNode, key: string | undefined): Promise<Seen> {
  const [status, held] = await Promise.all([
    read(`${url}/status?data=false`),
    key === undefined ? undefined : read(`${url}/kv/${encodeURIComponent(key)}?level=local`),
  ]);
  return { status, held };
}

/** Also handles the controller, which has no replicas. */
async function lookAtWorker({ url }: LabNode, key: string | undefined): Promise<Seen> {
  const status = await read(`${url}/status?data=false`);
  const { role, cluster, partitions = [] } = (status ?? {}) as Partial<WorkerStatus>;
  if (key === undefined || role !== "worker" || !cluster) return { status };
  const partition = partitionIn(cluster, key);
  const copy = partitions.find((one) => one.partition === partition);
  if (copy === undefined) return { status, copy: null };
  const held = await read(`${url}/kv/${encodeURIComponent(key)}?level=local`, FOR_ITSELF);
  return { status, held, copy: copy.role };
}

async function read(
  url: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<Readonly<Record<string, unknown>> | undefined> {
  try {
    const answer = await fetch(url, { headers, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    return (await answer.json()) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
