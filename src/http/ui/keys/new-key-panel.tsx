import { useMemo } from "preact/hooks";
import { navigate } from "../shell/use-route.ts";
import { created, emptyDraft, useDraft } from "./drafts.ts";
import { Editor } from "./editor.tsx";
import { Panel } from "./panel.tsx";
import { usePlace } from "./place.ts";

/** The form for a key that does not exist yet. Its name begins as `start`. */
export function NewKeyPanel({ start }: { readonly start: string }) {
  const { hrefWith, tree } = usePlace();
  const [kept, setDraft] = useDraft("");
  const draft = useMemo(() => kept ?? emptyDraft(start), [kept, start]);
  const leave = (key: string | undefined) => {
    setDraft(undefined);
    navigate(hrefWith({ key, new: undefined }), { replace: true });
  };
  return (
    <Panel label="New key" title="New key">
      <Editor
        draft={draft}
        asksForKey
        onChange={setDraft}
        onCancel={() => leave(undefined)}
        onTakeTheirs={() => leave(draft.key)}
        onSaved={(reply) => {
          created.set(draft.key, reply);
          tree.reload(draft.key);
          leave(draft.key);
        }}
      />
    </Panel>
  );
}
