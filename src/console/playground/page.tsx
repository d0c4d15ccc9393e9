/** The playground's frame. The URL's fragment says what it shows. */
import { useEffect, useState } from "preact/hooks";
import { CHALLENGES } from "../../playground/challenges/course.ts";
import { BadLink, gameOf, OPENING } from "../../playground/link.ts";
import { Button } from "../parts/controls.tsx";
import { Card } from "../parts/layout.tsx";
import { ExperimentView } from "./experiment/experiment-view.tsx";
import { GameView, linkTo } from "./game-view.tsx";
import { Player } from "./player.ts";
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

interface Place {
  readonly tab: string;
  readonly player?: Player;
  readonly problem?: string | undefined;
}

function placeOf({ hash, pathname }: Location): Place {
  const name =
    hash.slice(1) || (/\/stories(\/|\/index.html)?$/.test(pathname) ? "stories" : "play");
  if (name !== "play" && Object.hasOwn(TABS, name)) return { tab: name };
  try {
    const game = name === "play" ? OPENING : gameOf(hash);
    const player = new Player(game);
    const replays = game.checksum === undefined || game.checksum === player.session.checksum;
    const tab = game.challenge ? "challenges" : game.story ? "stories" : "play";
    return { tab, player, problem: replays ? undefined : DIFFERS };
  } catch (error) {
    if (!(error instanceof BadLink)) throw error;
    return { tab: "play", player: new Player(OPENING), problem: error.message };
  }
}

export function Page() {
  const [{ tab, player, problem }, setPlace] = useState(() => placeOf(location));
  useEffect(() => {
    addEventListener("hashchange", () => {
      setPlace(placeOf(location));
      scrollTo(0, 0);
    });
  }, []);
  const icon = document.querySelector<HTMLLinkElement>("link[rel=icon]")?.href;
  return (
    <>
      <header class="bar">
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
        {player && <CopyLink player={player} />}
      </header>
      <main>
        {problem && (
          <p class="headline headline-warn" role="alert">
            {problem}
          </p>
        )}
        {player && <GameView key={player} player={player} />}
        {!player && tab === "challenges" && (
          <Shelf
            title="Challenges"
            items={CHALLENGES.map(({ number, title, task }, at) => [
              `challenge=${number}`,
              `${at + 1}. ${title}`,
              task,
            ])}
          />
        )}
        {!player && tab === "stories" && <StoryList />}
        {tab === "experiment" && <ExperimentView />}
      </main>
    </>
  );
}

function Shelf({ title, items }: { readonly title: string; readonly items: readonly string[][] }) {
  return (
    <Card title={title}>
      <ul class="shelf">
        {items.map(([fragment, name, text]) => (
          <li key={fragment}>
            <a href={`#${fragment}`}>
              <strong>{name}</strong>
              <span class="hint">{text}</span>
            </a>
          </li>
        ))}
      </ul>
    </Card>
  );
}

function CopyLink({ player }: { readonly player: Player }) {
  const [outcome, setOutcome] = useState<string | undefined>(undefined);
  const copy = async () => {
    history.replaceState(null, "", linkTo(player));
    try {
      await navigator.clipboard.writeText(location.href);
      setOutcome("Copied");
    } catch {
      // There is no clipboard on a plain HTTP page.
      setOutcome("Copy the address bar");
    }
    setTimeout(() => setOutcome(undefined), 3_000);
  };
  return (
    <Button small onClick={copy}>
      {outcome ?? "Copy replay link"}
    </Button>
  );
}
