/** Shown while no key is open: which prefixes use the most memory. */
import { count, size } from "../../../base/words.ts";
import { Card } from "../parts/card.tsx";
import { Answer, failureNote } from "../parts/note.tsx";
import { usePlace } from "./place.ts";

const SHOWN = 10;

export function UsagePanel() {
  const { tree, hrefWith } = usePlace();
  const { usage, usageFailure, failure } = tree.root;
  const largest = usage?.prefixes.slice(0, SHOWN) ?? [];
  const empty = usage ? "Keys that contain / or : are grouped here by prefix." : "Counting …";
  return (
    <Card title="Largest prefixes" class="keys-panel keys-usage">
      {largest.length === 0 && !usageFailure && !failure && <p class="keys-empty">{empty}</p>}
      <ol>
        {largest.map(({ prefix, keys, bytes }) => (
          <li key={prefix}>
            <a class="keys-name" href={hrefWith({ prefix })} title={prefix}>
              {prefix}
            </a>
            <span class="keys-share">
              <span style={{ width: `${(100 * bytes) / (usage?.bytes || 1)}%` }} />
            </span>
            <span class="keys-figure">{count(keys, "key")}</span>
            <span class="keys-figure">{size(bytes)}</span>
          </li>
        ))}
      </ol>
      <Answer note={usageFailure && failureNote(usageFailure)} />
      <p class="hint keys-foot">
        Select a key to view or edit it. In the tree, the arrow keys move, Enter opens, and Delete
        removes a prefix.
      </p>
    </Card>
  );
}
