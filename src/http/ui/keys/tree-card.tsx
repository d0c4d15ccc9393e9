/** The card with the tree, its totals, and its empty and failed states. */
import { count, size } from "../../../base/words.ts";
import { Button, Denied } from "../parts/button.tsx";
import { Card } from "../parts/card.tsx";
import { Answer, failureNote } from "../parts/note.tsx";
import { useDenial } from "../shell/contexts.ts";
import { usePlace } from "./place.ts";
import { Tree } from "./tree.tsx";
import { useDeletePrefix } from "./use-delete-prefix.ts";
import { shorten } from "./wording.ts";

const ADD = "Add one with New key.";

export function TreeCard({ selected }: { readonly selected: string | undefined }) {
  const { tree, database } = usePlace();
  const { prefix, usage, children, failure } = tree.root;
  const mayWrite = useDenial("write") === undefined;
  const [note, deletePrefix] = useDeletePrefix();
  const rows = tree.rows();
  const totals = rows.length > 0 && (
    <div class="keys-totals">
      {usage && <span class="hint">{`${count(usage.keys, "key")}, ${size(usage.bytes)}`}</span>}
      {prefix !== "" && (
        <Button small look="danger" needs="write" onClick={() => deletePrefix(prefix)}>
          Delete all …
        </Button>
      )}
    </div>
  );
  return (
    <Card title="Keys" class="keys-tree-card" actions={totals}>
      {rows.length > 0 && (
        <Tree rows={rows} selected={selected} onDelete={mayWrite ? deletePrefix : undefined} />
      )}
      {children === undefined && !failure && <p class="keys-empty">Loading …</p>}
      {children?.length === 0 && !failure && (
        <p class="keys-empty">
          {prefix === ""
            ? `There are no keys ${database === 0 ? "" : `in database ${database} `}yet. ${ADD}`
            : `No key starts with “${shorten(prefix, 60)}”. Shorten the search, or add a key.`}
        </p>
      )}
      <Answer note={failure ? failureNote(failure) : note} />
      <Denied needs="write" />
    </Card>
  );
}
