/** The recent events of a node or a controller, newest first. */
import type { RecentEvent } from "../../../api/activity.ts";
import { clockTime } from "../../../base/words.ts";
import { usePoll } from "../net/use-poll.ts";
import { Card, Table } from "../parts/layout.tsx";
import { Answer, failureNote, Pill } from "../parts/note.tsx";

/** A controller's events have no level. */
const CLUSTER_LEVELS: Readonly<Record<string, RecentEvent["level"]>> = {
  worker_down: "warn",
  worker_slow: "warn",
  lost: "error",
  began_anew: "error",
  possible_loss: "error",
};

export function EventsCard({ title, path }: { readonly title: string; readonly path: string }) {
  const { data, failure } = usePoll<{ events: readonly RecentEvent[] }>(path, 2_000);
  return (
    <Card title={title} class="recent-events">
      {data?.events.length === 0 && <p class="quiet">Elections and failures will appear here.</p>}
      {data !== undefined && data.events.length > 0 && (
        <Table label={title} headings={["Time", "Event"]}>
          {data.events.toReversed().map((event) => (
            <Row key={event.number} event={event} />
          ))}
        </Table>
      )}
      <Answer note={failure && failureNote(failure)} />
    </Card>
  );
}

function Row({ event }: { readonly event: RecentEvent }) {
  const { at, type, message, partition, level = CLUSTER_LEVELS[type] } = event;
  // A controller's messages name their partitions themselves.
  const place = event.level && partition !== undefined ? `Partition ${partition}: ` : "";
  return (
    <tr>
      <td class="quiet" title={at}>
        {clockTime(Date.parse(at))}
      </td>
      <td>
        {level === "warn" && <Pill tone="warn">warning</Pill>}
        {level === "error" && <Pill tone="bad">error</Pill>} {place}
        {message} <code class="quiet">{type}</code>
      </td>
    </tr>
  );
}
