/** Free play, a challenge or a story. */
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import type { LightName } from "../../playground/lights.ts";
import { fragmentOf, movesUpTo } from "../../playground/link.ts";
import type { Message } from "../../playground/timeline.ts";
import { ChallengeCard } from "./challenge-card.tsx";
import { LightsCard } from "./lights-card.tsx";
import { PlayerContext } from "./move-button.tsx";
import { MovesCard } from "./moves-card.tsx";
import { NetworkCard } from "./network-card.tsx";
import type { Player } from "./player.ts";
import { SettingsCard } from "./settings-card.tsx";
import { Frame, Stage } from "./stage.tsx";
import { StoryCard, stepAfter } from "./story-card.tsx";
import { Welcome } from "./welcome.tsx";

/** Browsers limit how often a page may change its URL. */
const URL_AFTER_MS = 150;

export function linkTo({ game, session }: Player): string {
  const { world, moves, checksum } = session;
  return fragmentOf({ ...game, settings: world.settings, moves, checksum });
}

export function GameView({ player }: { readonly player: Player }) {
  const { challenge, story, moves } = player.game;
  const { session } = player;
  const { world, findings } = session;
  const [inspected, inspect] = useState<Message | undefined>(undefined);
  const [chosen, choose] = useState<{ light: LightName } | undefined>(undefined);
  const [position, setPosition] = useState(() => {
    const step = story ? stepAfter(story, moves) : 0;
    return {
      step,
      isTakenOver: !story || moves.length > movesUpTo(story, step).length,
    };
  });
  useUpdates(player);
  const shown = [chosen && findings[chosen.light], ...Object.values(findings)].find(
    (it) => it?.state === "broken",
  );
  const isSteerable = position.isTakenOver;
  const offers = (control: string) =>
    isSteerable &&
    (challenge?.controls.some((it) => it === control || control.startsWith(`${it} `)) ?? true);
  const go = (step: number, isTakenOver = false) => setPosition({ step, isTakenOver });
  return (
    <PlayerContext.Provider value={player}>
      <div class={isSteerable ? "game" : "game watched"}>
        <div class="side task">
          {challenge && <ChallengeCard {...{ player, challenge, findings }} />}
          {story && <StoryCard {...{ player, story, go }} {...position} harm={shown?.sentence} />}
          {!challenge && !story && <Welcome player={player} />}
          <LightsCard findings={findings} show={(light) => choose({ light })} />
          {!challenge && !story && <SettingsCard player={player} />}
        </div>
        <Stage {...{ session, offers, inspect }} broken={shown} seeks={chosen} />
        {isSteerable && (
          <div class="side controls">
            <MovesCard {...{ world, offers, challenge }} />
            <NetworkCard player={player} inspect={inspect} />
          </div>
        )}
        {inspected && <Frame message={inspected} close={() => inspect(undefined)} />}
      </div>
    </PlayerContext.Provider>
  );
}

/** After each change, redraws the page, updates its URL and keeps the keyboard's focus in it. */
function useUpdates(player: Player): void {
  const [change, setChange] = useState<{ focused: Element | null } | undefined>(undefined);
  player.changed = () => setChange({ focused: document.activeElement });
  useEffect(() => () => player.stop(), []);
  useLayoutEffect(() => {
    if (change === undefined) return;
    if (change.focused?.isConnected === false) {
      document
        .querySelector<HTMLElement>(".time .strong, .telling .strong")
        ?.focus({ preventScroll: true });
    }
    const timer = setTimeout(() => history.replaceState(null, "", linkTo(player)), URL_AFTER_MS);
    return () => clearTimeout(timer);
  }, [change]);
}
