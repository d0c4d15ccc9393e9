/** The trace of one write, as a summary and a waterfall. */

import { useEffect, useState } from "preact/hooks";
import type { SeenWrite } from "#core/contracts/api/write-trace.ts";
import { ask } from "../../net/browser.ts";
import { failureNote, type Note } from "../../net/requests.ts";
import { usePoll } from "../../net/use-poll.ts";
import { Button, useBusy } from "../../parts/controls.tsx";
import { Card } from "../../parts/layout.tsx";
import { Answer } from "../../parts/note.tsx";
import { Version } from "../../parts/version.tsx";
import type { Action } from "./lab-questions.ts";
import { Waterfall } from "./waterfall-chart.tsx";
import { delayedCount, summaryOf, TRACE_PATH, traceWrite } from "./write-trace.ts";

export function TraceCard({ allows }: { allows(action: Action): Promise<boolean> }) {
  const { data } = usePoll<{ readonly write: SeenWrite | null }>(TRACE_PATH);
  const [write, setWrite] = useState<SeenWrite>();
  const [note, setNote] = useState<Note>();
  const [busy, during] = useBusy();
  useEffect(() => setWrite((last) => data?.write ?? last), [data]);
  const writeOnce = async () => {
    if (!(await allows("trace"))) return;
    const reply = await during(traceWrite(ask, setWrite));
    setNote(reply.ok ? undefined : failureNote(reply, { isWrite: true }));
  };
  const action = (
    <Button small look="strong" needs="write" disabled={busy} onClick={writeOnce}>
      Write once
    </Button>
  );
  return (
    <Card title="Write trace" actions={action}>
      {write === undefined ? (
        <p class="quiet">
          Write a key, here or from any client, to see how it reaches each follower.
        </p>
      ) : (
        <Trace write={write} />
      )}
      <Answer note={note} />
    </Card>
  );
}

function Trace({ write }: { readonly write: SeenWrite }) {
  const { title, sentence } = summaryOf(write);
  const isDelayed = delayedCount(write) > 0;
  return (
    <>
      <p class="trace-summary">
        <strong>{title}</strong> {sentence}{" "}
        <span class="quiet">
          Key {write.key}, version <Version of={write.version} />.
        </span>
      </p>
      <Waterfall write={write} />
      <ul class="line trace-legend">
        <li class="trace-key-delay">{isDelayed ? "simulated delay" : "queued at the leader"}</li>
        <li class="trace-key-way">round trip</li>
        <li class="trace-key-node">applying and storing</li>
        {isDelayed && <li class="trace-key-theory">theoretical mean</li>}
      </ul>
      <p class="hint">
        Measured at the leader; the arrival at a follower is estimated as half of a round trip. The
        first write of each second is traced, whichever client sends it.
      </p>
    </>
  );
}
