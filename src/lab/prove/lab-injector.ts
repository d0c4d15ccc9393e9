/** Injects faults into a local `kvnode cluster` through its console. */

import type { LabView } from "../../api/lab-view.ts";
import { UsageError } from "../../base/exit-code.ts";
import { type NodeClient, refusal } from "../../cli/node-client.ts";
import type { FaultAction, FaultInjector } from "./faults.ts";

/** Throws CommandError if the URL is not a faults page. */
export async function labInjectorOf(lab: NodeClient): Promise<FaultInjector> {
  const { nodes, partitioned } = (await lab.get("/lab/state")) as unknown as LabView;
  if (!Array.isArray(nodes)) {
    const hint = 'Use the URL that kvnode cluster prints after "Faults page"';
    throw new UsageError(`${lab.url} is not a faults page. ${hint}.`);
  }
  const names = nodes.map(({ name }) => name);
  const ask = async (path: string, body: object) => {
    const reply = await lab.request({ method: "POST", path, body: JSON.stringify(body) });
    if (!reply.ok) throw refusal(reply);
  };
  const separate = async (node: string, cut: boolean) => {
    const others = names.filter((name) => name !== node);
    const links = others.flatMap((other) => [
      { from: node, to: other, cut },
      { from: other, to: node, cut },
    ]);
    for (const link of links) await ask("/lab/link", link);
  };
  const controllers = nodes.filter(({ status }) => partitioned && status?.role === "controller");
  return {
    faults: ["kill", "freeze", "isolate"],
    others: controllers.map(({ name, url }) => ({ id: name, address: url, client: lab.at(url) })),
    check({ id, address }) {
      if (nodes.some(({ name, url }) => name === id && url === address)) return;
      throw new UsageError(`${id} at ${address} is not a node of ${lab.url}.`);
    },
    act({ id }, deed: FaultAction) {
      if (deed === "isolate" || deed === "rejoin") return separate(id, deed === "isolate");
      return ask("/lab/node", { node: id, deed });
    },
  };
}
