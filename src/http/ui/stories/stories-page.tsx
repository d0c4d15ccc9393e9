/** The stories page: the list of stories, the diagram, and the text with its controls. */
import { count } from "../../../base/words.ts";
import { Caption } from "./caption.tsx";
import { Controls, Versions } from "./controls.tsx";
import { Shelf } from "./shelf.tsx";
import { Stage } from "./stage.tsx";
import type { Classic, Story } from "./story.ts";
import { usePlayer } from "./use-player.ts";

interface StoriesPageProps {
  readonly stories: readonly (Story | Classic)[];
  /** The URL of the console. A copy in a local folder has none. */
  readonly home: string | undefined;
  readonly icon: string;
}

export function StoriesPage({ stories, home, icon }: StoriesPageProps) {
  const player = usePlayer(stories);
  const { story, step } = player.position;
  return (
    <>
      <header class="bar">
        <p class="brand">
          <img src={icon} alt="" width={22} height={22} />
          <strong>kvnode</strong>
        </p>
        <h1>Replication stories</h1>
        {home !== undefined && <a href={home}>Back to the console</a>}
      </header>
      <main class={step === 0 ? "stories" : "stories begun"}>
        <Shelf stories={stories} player={player} />
        <article class="card narration">
          <h2>{story.title}</h2>
          <p class="about">{story.about}</p>
          <Versions player={player} />
          <Controls player={player} />
          <Caption player={player} />
          <Footnotes story={story} />
        </article>
        <Stage position={player.position} />
      </main>
    </>
  );
}

function Footnotes({ story }: { readonly story: Story | Classic }) {
  const { nodes, lanes, writeQuorum } = story;
  const who = lanes ? `${nodes - 1} workers and a controller` : `${nodes} nodes`;
  return (
    <div class="hint footnotes">
      <p>
        Recorded from the real code in the simulator, with {who}. Writes wait for{" "}
        {count(writeQuorum, "follower")}.{" "}
        {story.withBug === undefined ? (
          <>
            See Martin Kleppmann, <cite>Designing Data-Intensive Applications</cite>, first edition,
            chapter 5.
          </>
        ) : (
          <>
            Injected bug: <code>{story.bug}</code>
          </>
        )}
      </p>
      <p class="shortcuts">
        <kbd>←</kbd> <kbd>→</kbd> step, <kbd>Space</kbd> plays
        {story.withBug && (
          <>
            , <kbd>M</kbd> toggles the bug
          </>
        )}
        . In the list, <kbd>↑</kbd> <kbd>↓</kbd> choose a story.
      </p>
    </div>
  );
}
