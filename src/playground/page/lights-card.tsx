/** The guarantees, each with its verdict so far. */

import { Button } from "#server/console/parts/controls.tsx";
import { Card } from "#server/console/parts/layout.tsx";
import { type Findings, LIGHTS, type LightName } from "../course/lights.ts";

const SYMBOLS = { holds: ["✓", "good"], open: ["…", "held"], broken: ["✗", "bad"] } as const;

interface LightsProps {
  readonly findings: Findings;
  /** The lights to show. All of them by default. */
  readonly lights?: readonly LightName[] | undefined;
  show(light: LightName): void;
}

export function LightsCard({ findings, lights, show }: LightsProps) {
  const shown = lights ?? (Object.keys(LIGHTS) as LightName[]);
  const excuse = shown.map((light) => findings[light]?.excuse).findLast(Boolean);
  if (shown.length === 0) return null;
  return (
    <Card title="Guarantees so far" class="lights">
      <ul aria-live="polite">
        {shown.map((light) => {
          const [title, meaning] = LIGHTS[light];
          const holds = light === "linearizable" && excuse ? `Still holds: ${excuse}` : meaning;
          const { state = "holds", sentence = holds, proof = [] } = findings[light] ?? {};
          return (
            <li key={light} class={`is-${state}`}>
              <span class={`tone-${SYMBOLS[state][1]}`} role="img" aria-label={state}>
                {SYMBOLS[state][0]}
              </span>
              <p>
                <strong>{title}</strong>
                {sentence}{" "}
                {proof.length > 0 && (
                  <Button small label={`Show where: ${title}`} onClick={() => show(light)}>
                    Show where
                  </Button>
                )}
              </p>
            </li>
          );
        })}
      </ul>
    </Card>
  );
}
