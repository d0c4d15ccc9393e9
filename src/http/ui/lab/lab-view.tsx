/** The Lab view: faults, the write quorum with its delay, and the lessons. */
import { LessonsView } from "../lessons/lessons-view.tsx";
import { useDenial, useOverview, useSession } from "../shell/contexts.ts";
import { hrefOf, type RouteParameters } from "../shell/route.ts";
import { FaultsView } from "./faults/faults-view.tsx";
import { PartitionedNote } from "./quorum/partitioned-note.tsx";
import { QuorumView } from "./quorum/quorum-view.tsx";

const PARTS = [
  { name: "faults", title: "Faults" },
  { name: "quorum", title: "Quorum and delay" },
  { name: "lessons", title: "Lessons" },
] as const;

export function LabView({ parameters }: { readonly parameters: RouteParameters }) {
  const isLab = useSession().kind === "lab";
  const part = PARTS.find(({ name }) => name === parameters.part) ?? PARTS[isLab ? 0 : 1];
  return (
    <>
      <nav class="lab-parts" aria-label="Parts of the lab">
        {PARTS.map(({ name, title }) => (
          <a
            key={name}
            href={hrefOf("lab", { part: name })}
            aria-current={name === part.name ? "page" : undefined}
          >
            {title}
          </a>
        ))}
      </nav>
      {part.name === "quorum" && <QuorumPart />}
      {part.name !== "quorum" && !isLab && (
        <p class="card">
          {part.title} stop nodes and cut links, so they need the local cluster that{" "}
          <code>kvnode cluster</code> starts.
        </p>
      )}
      {part.name === "faults" && isLab && <FaultsView parameters={parameters} />}
      {part.name === "lessons" && isLab && <LessonsView parameters={parameters} />}
    </>
  );
}

function QuorumPart() {
  const { overview } = useOverview();
  const denial = useDenial("status");
  if (denial !== undefined) return <p class="card">{denial}</p>;
  if (overview === undefined) return null;
  if (overview.partitioned) return <PartitionedNote writeQuorum={overview.writeQuorum} />;
  return <QuorumView />;
}
