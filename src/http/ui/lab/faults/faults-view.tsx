/** The part of the Lab view that injects faults into the nodes of `kvnode cluster`. */
import { useRef, useState } from "preact/hooks";
import type { LabView } from "../../../../api/lab-view.ts";
import type { Finding } from "../../../../api/overview.ts";
import { count } from "../../../../base/words.ts";
import { ask } from "../../net/browser.ts";
import { usePoll } from "../../net/use-poll.ts";
import { Button } from "../../parts/controls.tsx";
import { Card } from "../../parts/layout.tsx";
import { Answer, Banner, failureNote, type Note } from "../../parts/note.tsx";
import { Picture } from "../../picture/picture.tsx";
import { navigate, useOverview } from "../../shell/contexts.ts";
import { hrefOf, type RouteParameters } from "../../shell/route.ts";
import { boxOf, type LabState, toLabState, wiresOf } from "./lab-state.ts";
import { LinksCard } from "./links-card.tsx";
import { NodeControls } from "./node-controls.tsx";
import { WriteCard } from "./write-card.tsx";

/** Short enough to watch a write arrive over a slow link. */
const POLL_MS = 500;
const BOX_HEIGHT = 118;

export function FaultsView({ parameters }: { readonly parameters: RouteParameters }) {
  const [key, setKey] = useState(parameters.key ?? "greeting");
  const [note, setNote] = useState<Note>();
  const [isWriting, setWriting] = useState(false);
  const [isRepairing, setRepairing] = useState(false);
  const { overview, refresh: refreshOverview } = useOverview();
  const { data, refresh } = usePoll<LabView>(`/lab/state?key=${encodeURIComponent(key)}`, POLL_MS);
  // The nodes stay in place while the user types another key.
  const last = useRef(data);
  last.current = data ?? last.current;
  if (last.current === undefined) return null;
  const state = toLabState(last.current);

  const inject = async (path: string, ...requests: readonly object[]) => {
    setNote(undefined);
    for (const request of requests) {
      const reply = await ask({ method: "POST", path, body: JSON.stringify(request) });
      if (!reply.ok) setNote(failureNote(reply));
    }
    void refreshOverview();
    await refresh();
  };
  const repair = async () => {
    setRepairing(true);
    await inject("/lab/heal", {});
    setRepairing(false);
  };
  const watch = (to: string) => {
    setKey(to);
    navigate(hrefOf("lab", { part: "faults", key: to }), { replace: true });
  };
  const isWhole = state.links.length === 0 && state.nodes.every((one) => one.state === "running");
  const repairButton = (
    <Button
      small
      look={isWhole ? "plain" : "strong"}
      disabled={isWhole || isRepairing}
      onClick={repair}
    >
      Repair all
    </Button>
  );
  const nodes = state.nodes.map((node) => ({
    ...boxOf(node, state),
    detail: <NodeControls node={node} state={state} inject={inject} />,
  }));
  return (
    <div class="faults">
      <Card title="Nodes" class="faults-nodes" actions={repairButton}>
        {overview && <Banner finding={headlineOf(overview.headline, state)} />}
        <Picture nodes={nodes} links={wiresOf(state, { isWriting })} boxHeight={BOX_HEIGHT} />
        <p class="hint">
          Stop shuts a node down gracefully, and Kill ends it at once. Freeze suspends it with its
          connections open.
        </p>
        <Answer note={note} />
      </Card>
      <div class="stack">
        <WriteCard {...{ state, refresh }} watched={key} onWatch={watch} onWriting={setWriting} />
        <LinksCard state={state} watched={key} inject={inject} />
      </div>
    </div>
  );
}

/** The nodes may not have noticed a fault on a link. */
function headlineOf(headline: Finding, { links }: LabState): Finding {
  if (headline.tone !== "ok" || links.length === 0) return headline;
  return { ...headline, tone: "warn", title: `${count(links.length, "link")} cut or delayed.` };
}
