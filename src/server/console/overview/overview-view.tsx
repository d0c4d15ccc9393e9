/** The Overview: what needs attention, the nodes, their traffic, and the members or partitions. */
import { exactKey } from "#base/encoding/binary-keys.ts";
import type { Note } from "#core/contracts/api/overview.ts";
import { usePoll } from "../net/use-poll.ts";
import { Card } from "../parts/layout.tsx";
import { Banner } from "../parts/note.tsx";
import { useDenial, useOverview, useSession } from "../shell/contexts.ts";
import { hrefOf } from "../shell/route.ts";
import { MembersCard } from "./members-card.tsx";
import { NodesCard } from "./nodes-card.tsx";
import { PartitionsCard } from "./partitions-card.tsx";
import { TrafficCard } from "./traffic-card.tsx";

export function OverviewView() {
  const { overview, rates, isStale } = useOverview();
  const denial = useDenial("status");
  if (denial !== undefined) {
    return (
      <Banner finding={{ tone: "warn", title: "You can't see the nodes.", sentence: denial }} />
    );
  }
  if (overview === undefined) return null;
  const { headline, warnings, partitioned } = overview;
  const isBusy = !isStale && (rates.at(-1)?.writesPerSecond ?? 0) > 0;
  return (
    <>
      {!isStale && <Banner finding={headline} />}
      <div class="stack overview">
        <div class="stack">
          <NodesCard overview={overview} isBusy={isBusy} />
          {warnings.length > 0 && <Warnings warnings={warnings} />}
        </div>
        <div class="stack">
          <TrafficCard rates={rates} />
          <FirstKeysCard />
        </div>
      </div>
      {partitioned ? <PartitionsCard overview={overview} /> : <MembersCard overview={overview} />}
    </>
  );
}

/**
 * The warnings go below the picture, so that it does not jump when one appears during a failover.
 */
function Warnings({ warnings }: { readonly warnings: readonly Note[] }) {
  return (
    <Card title="Warnings">
      <ul class="warnings">
        {warnings.map(({ message, commands }) => (
          <li key={message}>
            {message}
            {commands.length > 0 && <pre>{commands.join("\n")}</pre>}
          </li>
        ))}
      </ul>
    </Card>
  );
}

const SHOWN = 8;
const INTERVAL_MS = 5_000;

interface Listing {
  readonly items: readonly { readonly key: string; readonly keyBase64?: string }[];
}

/** The first few keys, as a way into the Keys view. */
function FirstKeysCard() {
  const path = `${useSession().reads}/kv?limit=${SHOWN}&values=false`;
  const { data, failure } = usePoll<Listing>(path, INTERVAL_MS);
  return (
    <Card title="First keys" actions={<a href={hrefOf("keys")}>Browse all</a>}>
      {!data && failure && <p class="quiet">{failure.sentence}</p>}
      {data?.items.length === 0 && <p class="quiet">There are no keys yet.</p>}
      <ul class="line first-keys">
        {data?.items.map(({ key, keyBase64 }) => (
          <li key={keyBase64 ?? key}>
            <a href={hrefOf("keys", { key: exactKey(key, keyBase64) })}>{key}</a>
          </li>
        ))}
      </ul>
    </Card>
  );
}
