/** Free play, a challenge or a story. */
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import type { Control } from "../../playground/challenges/challenge.ts";
import type { LightName } from "../../playground/lights.ts";
import { fragmentOf, movesUpTo } from "../../playground/link.ts";
import { ChallengeCard } from "./challenge-card.tsx";
import { LightsCard } from "./lights-card.tsx";
import { PlayerContext } from "./move-button.tsx";
import { MovesCard } from "./moves-card.tsx";
import type { Player } from "./player.ts";
import { SettingsCard } from "./settings-card.tsx";
import { Stage } from "./stage.tsx";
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
  const { world, findings } = player.session;
  const [chosen, choose] = useState<{ light: LightName } | undefined>(undefined);
  const [position, setPosition] = useState(() => {
    const step = story ? stepAfter(story, moves) : 0;
    return {
      step,
      isTakenOver:
        !story || (!story.settings.cluster && moves.length > movesUpTo(story, step).length),
    };
  });
  useUpdates(player);
  const shown = [chosen && findings[chosen.light], ...Object.values(findings)].find(
    (it) => it?.state === "broken",
  );
  const has = (control: Control) => challenge?.controls.includes(control) ?? true;
  const go = (step: number, isTakenOver = false) => setPosition({ step, isTakenOver });
  return (
    <PlayerContext.Provider value={player}>
      <div class={position.isTakenOver ? (challenge ? "game challenge" : "game") : "game watched"}>
        {challenge && <ChallengeCard {...{ player, challenge, findings }} />}
        {story && <StoryCard {...{ player, story, go }} {...position} harm={shown?.sentence} />}
        {!challenge && !story && <Welcome player={player} />}
        <Stage player={player} isSteerable={position.isTakenOver} broken={shown} seeks={chosen} />
        {position.isTakenOver && <MovesCard world={world} has={has} />}
        <LightsCard findings={findings} show={(light) => choose({ light })} />
        {!challenge && !story && <SettingsCard player={player} />}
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
