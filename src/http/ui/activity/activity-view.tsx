/** The Activity view: one node's slow requests, clients and events. */

import type { Finding, OverviewNode } from "../../../api/overview.ts";
import { Denied } from "../parts/controls.tsx";
import { Card } from "../parts/layout.tsx";
import { Banner } from "../parts/note.tsx";
import { navigate, useDenial, useOverview, useSession } from "../shell/contexts.ts";
import { hrefOf, type RouteParameters } from "../shell/route.ts";
import { ClientsCard } from "./clients-card.tsx";
import { EventsCard } from "./events-card.tsx";
import { type Selection, selectionOf } from "./selection.ts";
import { SlowCard } from "./slow-card.tsx";

export function ActivityView({ parameters }: { readonly parameters: RouteParameters }) {
  const session = useSession();
  const { overview } = useOverview();
  if (useDenial("status") !== undefined) {
    return (
      <Card title="Activity">
        <Denied needs="status" />
      </Card>
    );
  }
  // The default node depends on the overview.
  if (overview === undefined) return null;
  const selection = selectionOf(session, overview, parameters.node);
  const { node, base } = selection;
  const obstacle = obstacleOf(overview.nodes.find(({ name }) => name === node));
  const showsCluster = overview.partitioned && session.kind !== "worker";
  return (
    <>
      {node === undefined ? (
        <p class="quiet">No node that stores keys is up. Start one to see its activity.</p>
      ) : (
        <>
          <NodeSelector selection={selection} />
          {obstacle ? (
            <Banner finding={obstacle} />
          ) : (
            <NodeActivity key={node} node={node} base={base} />
          )}
        </>
      )}
      {showsCluster && <EventsCard title="Cluster events" path="/events" />}
    </>
  );
}

/** Why a node's activity can't be shown, if it can't. */
function obstacleOf(node: OverviewNode | undefined): Finding | undefined {
  if (node?.state === "down") {
    const sentence = "Start it, or select another node to see its events.";
    return { tone: "warn", title: `${node.name} is down.`, sentence };
  }
  // A node that responds without traffic counters has no slow log either.
  if (node === undefined || node.keys === null || node.traffic !== null) return undefined;
  const sentence = "Upgrade it to see its activity, or select another node.";
  return { tone: "warn", title: `${node.name} runs an earlier release.`, sentence };
}

function NodeActivity({ node, base }: { readonly node: string; readonly base: string }) {
  return (
    <>
      <SlowCard node={node} base={base} />
      <div class="activity-pair">
        <ClientsCard base={base} />
        <EventsCard title="Events" path={`${base}/events`} />
      </div>
    </>
  );
}

function NodeSelector({ selection: { options, node } }: { readonly selection: Selection }) {
  const select = (name: string) => navigate(hrefOf("activity", { node: name }), { replace: true });
  return (
    <label class="activity-node">
      <span>Node</span>
      <select value={node} onChange={({ currentTarget }) => select(currentTarget.value)}>
        {options.map(({ name, label }) => (
          <option key={name} value={name}>
            {label}
          </option>
        ))}
      </select>
    </label>
  );
}
