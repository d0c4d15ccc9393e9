/**
 * The tree widget. The focus stays on the tree itself and `aria-activedescendant` names the current
 * row, so a row that another client deletes does not take the focus with it.
 */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { navigate } from "../shell/use-route.ts";
import type { Row } from "./key-tree.ts";
import { usePlace } from "./place.ts";
import { TreeRow } from "./tree-row.tsx";
import { useNow } from "./use-redraw.ts";

interface TreeProps {
  readonly rows: readonly Row[];
  /** The key that the panel shows. */
  readonly selected: string | undefined;
  /** Deletes a prefix. Undefined if the token may not. */
  readonly onDelete: ((prefix: string) => unknown) | undefined;
}

const ROWS_PER_PAGE_KEY = 15;

export function Tree({ rows, selected, onDelete }: TreeProps) {
  const { tree, hrefWith } = usePlace();
  const [cursor, setCursor] = useState({ id: "", index: 0 });
  const found = rows.findIndex(({ id }) => id === cursor.id);
  const at = found >= 0 ? found : Math.min(cursor.index, rows.length - 1);
  const now = useNow(rows.some((row) => row.kind === "key" && row.expiresAt !== undefined));
  const element = useRef<HTMLDivElement>(null);
  const selectedAt = rows.findIndex((row) => row.kind === "key" && row.path === selected);
  const shown = selectedAt >= 0 ? selected : undefined;
  // Show the open key when it first appears, but not whenever other rows come and go.
  useLayoutEffect(() => void (shown !== undefined && moveTo(selectedAt)), [shown]);

  function moveTo(wanted: number): void {
    const index = Math.max(0, Math.min(rows.length - 1, wanted));
    setCursor({ id: rows[index]?.id ?? "", index });
    element.current?.children[index]?.scrollIntoView({ block: "nearest" });
  }

  function activate(row: Row, index: number): void {
    // After Show more, the cursor is on the first new row.
    setCursor({ id: row.kind === "more" ? "" : row.id, index });
    if (row.kind === "key") navigate(hrefWith({ key: row.path, new: undefined }));
    else if (row.kind === "prefix") tree.setOpen(row.path, !row.isOpen);
    else if (row.kind === "more") tree.showMore(row.parent);
  }

  function onKeyDown(event: KeyboardEvent): void {
    const row = rows[at];
    if (row === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
    const folder = row.kind === "prefix" ? row : undefined;
    const parentAt = () => rows.findIndex(({ id }) => id === `prefix ${row.parent}`);
    const action = {
      ArrowDown: () => moveTo(at + 1),
      ArrowUp: () => moveTo(at - 1),
      PageDown: () => moveTo(at + ROWS_PER_PAGE_KEY),
      PageUp: () => moveTo(at - ROWS_PER_PAGE_KEY),
      Home: () => moveTo(0),
      End: () => moveTo(rows.length),
      ArrowRight: () => folder && (folder.isOpen ? moveTo(at + 1) : activate(row, at)),
      ArrowLeft: () => (folder?.isOpen ? activate(row, at) : row.depth > 0 && moveTo(parentAt())),
      Enter: () => activate(row, at),
      " ": () => activate(row, at),
      Delete: () => folder && onDelete?.(folder.path),
    }[event.key];
    if (action === undefined) return;
    event.preventDefault();
    action();
  }

  return (
    <div
      ref={element}
      class="keys-tree"
      role="tree"
      aria-label="Keys"
      aria-activedescendant={`keys-row-${at}`}
      tabIndex={0}
      onKeyDown={onKeyDown}
    >
      {rows.map((row, index) => (
        <TreeRow
          key={row.id}
          id={`keys-row-${index}`}
          row={row}
          now={now}
          isCurrent={index === at}
          isSelected={index === selectedAt}
          onClick={() => activate(row, index)}
          onDelete={onDelete}
        />
      ))}
    </div>
  );
}
