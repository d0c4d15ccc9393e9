/** The bar at the top of every view. */
import type { Finding } from "../../../api/overview.ts";
import { Button } from "../parts/button.tsx";
import { Pill } from "../parts/pill.tsx";
import { useSession } from "./contexts.ts";
import { hrefOf, VIEWS, type ViewName } from "./route.ts";

export const VIEW_TITLES: Readonly<Record<ViewName, string>> = {
  overview: "Overview",
  keys: "Keys",
  activity: "Activity",
  lab: "Lab",
};

const HEALTH = { ok: "healthy", warn: "needs attention", bad: "failing" } as const;

interface HeaderProps {
  readonly view: ViewName;
  readonly health: Finding | undefined;
  readonly paused: boolean;
  onPause(paused: boolean): void;
}

export function Header({ view, health, paused, onPause }: HeaderProps) {
  const { node, token } = useSession();
  return (
    <header class="bar">
      <p class="brand">
        <img src="/ui/icon.svg" alt="" width={22} height={22} />
        <strong>kvnode</strong> <span class="quiet">{node}</span>
      </p>
      <nav class="tabs" aria-label="Views">
        {VIEWS.map((name) => (
          <a key={name} href={hrefOf(name)} aria-current={name === view ? "page" : undefined}>
            {VIEW_TITLES[name]}
          </a>
        ))}
      </nav>
      <nav class="elsewhere" aria-label="Reference">
        <a href="/stories">Stories</a>
        <a href="/swagger">API</a>
      </nav>
      <div class="bar-status">
        {token && (
          <span class="quiet">
            {token.name} ({token.role})
          </span>
        )}
        {health && (
          <a href={hrefOf("overview")} title={health.title}>
            <Pill tone={health.tone}>{HEALTH[health.tone]}</Pill>
          </a>
        )}
        <Button small onClick={() => onPause(!paused)}>
          {paused ? "Resume" : "Pause"}
        </Button>
      </div>
    </header>
  );
}
