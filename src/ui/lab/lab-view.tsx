/** The Lab view: faults, the write quorum with its delay, and the lessons. */
import { LessonsView } from "../lessons/lessons-view.tsx";
import { useSession } from "../shell/contexts.ts";
import { hrefOf, type RouteParameters } from "../shell/route.ts";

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
      {part.name === "quorum" ? null : !isLab ? (
        <p class="card">
          {part.title} stop nodes and cut links, so they are available only in the local cluster
          that <code>kvnode cluster</code> starts.
        </p>
      ) : part.name === "faults" ? null : (
        <LessonsView parameters={parameters} />
      )}
    </>
  );
}
