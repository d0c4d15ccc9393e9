/** The view of one game: free play, a challenge or a story. */
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { allows } from "../course/challenges/attempt.ts";
import type { LightName } from "../course/lights.ts";
import { fragmentOf, movesUpTo } from "../course/link.ts";
import type { Message } from "../course/timeline.ts";
import { ChallengeCard, FaultyLines } from "./challenge-card.tsx";
import { ChallengePlayer } from "./challenge-player.ts";
import { LightsCard } from "./lights-card.tsx";
import { PlayerContext } from "./move-button.tsx";
import { MovesCard } from "./moves-card.tsx";
import { NetworkCard } from "./network-card.tsx";
import type { Player } from "./player.ts";
import { RepairCard } from "./repair-card.tsx";
import { SettingsCard } from "./settings-card.tsx";
import { Frame, Stage, uncoverNewestEvents } from "./stage.tsx";
import { StoryCard, stepAfter } from "./story-card.tsx";
import { Welcome } from "./welcome.tsx";

/** The delay before the URL is updated, because browsers limit how often a page may change it. */
const URL_AFTER_MS = 150;

const attemptOf = (player: Player) => (player instanceof ChallengePlayer ? player : undefined);

export function linkTo(player: Player): string {
  const { attack = player.session, choice: repair } = attemptOf(player) ?? {};
  const { world, moves, checksum } = attack;
  return fragmentOf({ ...player.game, settings: world.settings, moves, checksum, repair });
}

export function GameView({ player }: { readonly player: Player }) {
  const { challenge, story, moves, checksum } = player.game;
  const { session } = player;
  const { world, findings } = session;
  const [inspected, inspect] = useState<Message | undefined>(undefined);
  const [chosen, choose] = useState<{ light: LightName } | undefined>(undefined);
  const [position, setPosition] = useState(() => {
    const step = story ? stepAfter(story, moves) : 0;
    return { step, isTakenOver: !story || moves.length > movesUpTo(story, step).length };
  });
  useUpdates(player);
  // A replay link opens at its end. Later moves do not scroll, so that the buttons stay in place.
  useLayoutEffect(() => {
    if (checksum !== undefined) uncoverNewestEvents();
  }, []);
  useLayoutEffect(() => {
    if (!position.isTakenOver && position.step > 0) uncoverNewestEvents();
  }, [position, session, player.isPlaying]);
  const attempt = attemptOf(player);
  const lights = challenge?.lights;
  const lit = lights?.map((it) => findings[it]) ?? Object.values(findings);
  const shown = [chosen && findings[chosen.light], ...lit].find((it) => it?.state === "broken");
  const isSteerable = position.isTakenOver && !attempt?.isBroken;
  const offers = (control: string) => isSteerable && (!challenge || allows(challenge, control));
  const go = (step: number, isTakenOver = false) => setPosition({ step, isTakenOver });
  return (
    <PlayerContext.Provider value={player}>
      <div class={position.isTakenOver ? "game" : "game watched"}>
        <div class="side task">
          {attempt && <ChallengeCard player={attempt} />}
          {story && (
            <StoryCard
              player={player}
              story={story}
              go={go}
              step={position.step}
              isTakenOver={position.isTakenOver}
              harm={shown?.sentence}
            />
          )}
          {!challenge && !story && <Welcome player={player} />}
          <LightsCard findings={findings} lights={lights} show={(light) => choose({ light })} />
          <FaultyLines bug={(challenge ?? world).settings.bug} />
          {!challenge && !story && <SettingsCard player={player} />}
        </div>
        <Stage session={session} offers={offers} inspect={inspect} broken={shown} seeks={chosen} />
        {isSteerable && (
          <div class="side controls">
            <MovesCard world={world} offers={offers} challenge={challenge} />
            <NetworkCard player={player} inspect={inspect} />
          </div>
        )}
        {attempt?.isBroken && <RepairCard player={attempt} />}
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
        .querySelector<HTMLElement>(".time button, .telling .strong, .repair > p")
        ?.focus({ preventScroll: true });
    }
    const attempt = attemptOf(player);
    attempt?.save();
    const { hash } = location;
    // Keep a hash that has changed meanwhile: the learner has clicked a link, and its `hashchange`
    // event has not arrived yet.
    const save = () =>
      location.hash === hash && history.replaceState(attempt?.authorship, "", linkTo(player));
    const timer = setTimeout(save, URL_AFTER_MS);
    return () => clearTimeout(timer);
  }, [change]);
}
