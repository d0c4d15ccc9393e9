/** The first few keys, as a way into the Keys view. */
import { usePoll } from "../net/use-poll.ts";
import { Card } from "../parts/card.tsx";
import { useSession } from "../shell/contexts.ts";
import { hrefOf } from "../shell/route.ts";

const SHOWN = 8;
const INTERVAL_MS = 5_000;

export function FirstKeysCard() {
  const path = `${useSession().reads}/kv?limit=${SHOWN}&values=false`;
  const { data } = usePoll<{ items: readonly { key: string }[] }>(path, INTERVAL_MS);
  return (
    <Card title="First keys" actions={<a href={hrefOf("keys")}>Browse all</a>}>
      {data?.items.length === 0 && <p class="quiet">There are no keys yet.</p>}
      <ul class="first-keys">
        {data?.items.map(({ key }) => (
          <li key={key}>
            <a href={hrefOf("keys", { key })}>{key}</a>
          </li>
        ))}
      </ul>
    </Card>
  );
}
