/** One line of the tree. */
import { describeCollection } from "../../../base/collection-words.ts";
import { count, size } from "../../../base/words.ts";
import { explain } from "../net/reply.ts";
import type { Row } from "./key-tree.ts";
import { timeLeft } from "./wording.ts";

interface TreeRowProps {
  readonly id: string;
  readonly row: Row;
  readonly now: number;
  readonly isCurrent: boolean;
  readonly isSelected: boolean;
  readonly onClick: () => void;
  readonly onDelete: ((prefix: string) => unknown) | undefined;
}

/** Deeper rows are not indented further, so that their names stay visible. */
const INDENTS_MAX = 10;

export function TreeRow(props: TreeRowProps) {
  const { id, row, isCurrent, isSelected, onClick } = props;
  return (
    // biome-ignore lint/a11y/useFocusableInteractive: the tree has the focus
    // biome-ignore lint/a11y/useKeyWithClickEvents: the tree handles the keys
    <div
      id={id}
      class={`keys-row keys-row-${row.kind}${isCurrent ? " is-current" : ""}`}
      style={{ "--depth": Math.min(row.depth, INDENTS_MAX) }}
      role="treeitem"
      aria-level={row.depth + 1}
      aria-expanded={row.kind === "prefix" ? row.isOpen : undefined}
      aria-selected={isSelected}
      onClick={onClick}
    >
      {contentOf(props)}
    </div>
  );
}

function contentOf({ row, now, onDelete }: TreeRowProps) {
  switch (row.kind) {
    case "key":
      return (
        <>
          <Name {...row} />{" "}
          {row.collection && (
            <span class="keys-figure keys-kind">
              {describeCollection(row.collection.kind, row.collection.size)}
            </span>
          )}{" "}
          {row.expiresAt !== undefined && (
            <span class="keys-figure">{`${timeLeft(row.expiresAt - now)} left`}</span>
          )}{" "}
          <span class="keys-figure keys-size">{size(row.bytes)}</span>
        </>
      );
    case "prefix":
      return (
        <>
          <Name {...row} />{" "}
          <span class="keys-figure">{row.usage && count(row.usage.keys, "key")}</span>{" "}
          <span class="keys-figure keys-size">{row.usage && size(row.usage.bytes)}</span>
          {onDelete && (
            // For the pointer only. The Delete key does the same.
            <span
              class="keys-row-delete"
              title="Delete this prefix (Delete key)"
              aria-hidden="true"
              onClick={(event) => {
                event.stopPropagation();
                onDelete(row.path);
              }}
            >
              <svg viewBox="0 0 16 16" aria-hidden="true">
                <path d="M2.5 4h11M6 4V2h4v2M4 4l.5 10h7L12 4M6.5 7v4M9.5 7v4" />
              </svg>
            </span>
          )}
        </>
      );
    case "more":
      return "Show more";
    case "loading":
      return "Loading …";
    case "failure":
      return explain(row.reply, { isWrite: false }).sentence;
  }
}

function Name({ name, path }: { readonly name: string; readonly path: string }) {
  return (
    <span class="keys-name" title={path}>
      {name}
    </span>
  );
}
