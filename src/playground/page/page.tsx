/** The playground's frame. The URL's fragment says what it shows. */

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { CHAPTERS } from "../course/challenges/course.ts";
import { BadLink, type Game, gameOf, OPENING } from "../course/link.ts";
import { readHandIn } from "../course/solutions.ts";
import { ChallengePlayer } from "./challenge-player.ts";
import { CopyLink } from "./copy-link.tsx";
import { CourseView } from "./course-view.tsx";
import { ExperimentView } from "./experiment/experiment-view.tsx";
import { GameView, linkTo } from "./game-view.tsx";
import { Player } from "./player.ts";
import { prepare } from "./replays.ts";
import { StoryList } from "./story-list.tsx";

const TABS = {
  play: "Free play",
  challenges: "Challenges",
  stories: "Stories",
  experiment: "Experiment",
};
const DIFFERS =
  "This link no longer replays as it was made, because it is cut short or from another version. " +
  "This is what its moves do now.";
const EDITED = "This link was cut short or edited, so solutions may be missing; ask for it again.";
const NO_CHAPTER = "There is no such chapter; choose one of these.";

interface Place {
  readonly tab: keyof typeof TABS;
  readonly view: ComponentChildren;
  readonly player?: Player;
  /** A game that is still being replayed in the background, because it has many moves. */
  readonly pending?: Game;
  readonly problem?: string | undefined;
}

function placeOf({ hash, pathname }: Location): Place {
  const name =
    hash.slice(1) || (/\/stories(\/|\/index.html)?$/.test(pathname) ? "stories" : "play");
  if (name === "stories") return { tab: name, view: <StoryList /> };
  if (name.startsWith("experiment")) return { tab: "experiment", view: <ExperimentView /> };
  if (name.startsWith("solutions=")) {
    const handIn = readHandIn(hash);
    const problem = handIn.isIntact ? undefined : EDITED;
    return { tab: "challenges", view: <CourseView handIn={handIn} />, problem };
  }
  if (/^(challenges$|chapter=)/.test(name)) {
    const chapter = CHAPTERS.find((it) => name === `chapter=${it.name}`);
    const problem = chapter || name === "challenges" ? undefined : NO_CHAPTER;
    return { tab: "challenges", view: <CourseView chapter={chapter} />, problem };
  }
  try {
    return placeOfGame(name === "play" ? OPENING : gameOf(hash));
  } catch (error) {
    if (!(error instanceof BadLink)) throw error;
    return { ...placeOfGame(error.instead), problem: error.message };
  }
}

function placeOfGame(game: Game, isPrepared = false): Place {
  const { challenge, story, checksum } = game;
  const tab = challenge ? "challenges" : story ? "stories" : "play";
  if (!isPrepared && game.moves.length > (game.settings.cluster?.partitions ? 5 : 100)) {
    return { tab, pending: game, view: <p aria-busy="true">Replaying the moves of this link…</p> };
  }
  const player = challenge ? new ChallengePlayer(game, challenge, history.state) : new Player(game);
  const replays = checksum === undefined || linkTo(player).includes(`&check=${checksum}&`);
  return {
    tab,
    player,
    view: <GameView player={player} />,
    problem: replays ? undefined : DIFFERS,
  };
}

export function Page() {
  const [{ tab, view, player, problem, pending }, setPlace] = useState(() => placeOf(location));
  useEffect(() => {
    addEventListener("hashchange", () => {
      setPlace(placeOf(location));
      scrollTo(0, 0);
    });
  }, []);
  useEffect(() => {
    const replay = pending && prepare(pending, () => setPlace(placeOfGame(pending, true)));
    return () => replay?.abort();
  }, [pending]);
  const icon = document.querySelector<HTMLLinkElement>("link[rel=icon]")?.href;
  return (
    <>
      <header class="line bar">
        <h1 class="brand">
          <img src={icon} alt="" width={22} height={22} />
          kvnode playground
        </h1>
        <nav class="tabs" aria-label="Views">
          {Object.entries(TABS).map(([name, title]) => (
            <a key={name} href={`#${name}`} aria-current={name === tab ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
        {player && <CopyLink text="Copy replay link" fragment={() => linkTo(player)} />}
      </header>
      <main key={view}>
        {problem && (
          <p class="headline headline-warn" role="alert">
            {problem}
          </p>
        )}
        {view}
      </main>
    </>
  );
}
