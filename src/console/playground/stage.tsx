/** The center of the page: the diagram, the controls of time, and the messages in flight. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { count } from "../../base/words.ts";
import type { Finding } from "../../playground/lights.ts";
import { isBusy } from "../../playground/pacing.ts";
import type { Session } from "../../playground/session.ts";
import { isClient, type Message, nameOf, sentenceOf } from "../../playground/timeline.ts";
import { Button } from "../parts/controls.tsx";
import { Diagram } from "./diagram.tsx";
import { MoveButton } from "./move-button.tsx";
import type { Player } from "./player.ts";

const FLIGHTS_MAX = 40;

interface StageProps {
  readonly player: Player;
  readonly isSteerable: boolean;
  /** The violation to highlight. */
  readonly broken: Finding | undefined;
  readonly seeks: unknown;
}

export function Stage({ player, isSteerable, broken, seeks }: StageProps) {
  const { session } = player;
  const { world } = session;
  const proof = broken?.proof.map(({ request }) => request) ?? [];
  const [inspected, inspect] = useState<Message | undefined>(undefined);
  const flights = world.traffic.flights.filter((flight) => world.timeline.shows(flight));
  return (
    <section class="card stage" aria-label="The simulation">
      <Diagram {...{ world, flights, proof, seeks, inspect }} />
      <div class={isSteerable ? "dock steers" : "dock"}>
        {broken && <p class="alarm tone-bad">✗ {broken.sentence}</p>}
        <p class="latest" role="status">
          {session.limit ?? latestOf(session)}
        </p>
        {isSteerable && <TimeControls player={player} />}
      </div>
      {isSteerable && <Flights session={session} inspect={inspect} />}
      {inspected && <Frame message={inspected} close={() => inspect(undefined)} />}
    </section>
  );
}

function latestOf({ world, recentFrom, moves }: Session): string {
  const [name, id = ""] = moves.at(-1)?.split(" ") ?? [];
  const text = world.traffic.find(id)?.text;
  if (name === undefined) return "Time stands still until you make a move.";
  if (text && name === "hold") return `“${text}” is held. Play goes on without it.`;
  if (text && name === "release") return `“${text}” is on its way again.`;
  // What was sent is in the list of messages.
  const events = world.timeline.visible(recentFrom);
  const results = events.filter(({ kind }) => kind !== "sent");
  const told = results.length > 0 ? results : events;
  const chief = told.filter((it) => !("message" in it) || isClient(it.message.to));
  return (
    (told.length > 2 && chief.length > 0 ? chief : told).slice(-2).map(sentenceOf).join(" ") ||
    "Nothing has changed."
  );
}

function TimeControls({ player }: { readonly player: Player }) {
  const { session, future, isPlaying } = player;
  const made = session.moves.length;
  const isIdle = !isBusy(session.world);
  const stop = player.isScripted ? "Skip" : "Pause";
  return (
    <div class="time">
      <Button
        look="strong"
        disabled={!isPlaying && (isIdle || !!session.limit)}
        onClick={() => (isPlaying ? player.stop() : player.move("play"))}
      >
        {isPlaying ? stop : "Play"}
      </Button>
      <MoveButton move="play 1" look="plain" disabled={isIdle} title="Go to the next message">
        Next
      </MoveButton>
      <MoveButton move="wait" look="plain" title="Let a second pass">
        Wait 1 s
      </MoveButton>
      <Button disabled={made === 0} onClick={() => player.seek(made - 1)}>
        Undo
      </Button>
      <label>
        <span>Rewind</span>
        <input
          type="range"
          max={made + future.length}
          value={made}
          aria-valuetext={`after ${count(made, "move")}`}
          onInput={(event) => player.seek(event.currentTarget.valueAsNumber)}
        />
      </label>
    </div>
  );
}

function Flights({
  session: { world },
  inspect,
}: {
  session: Session;
  inspect(message: Message): void;
}) {
  const { traffic, timeline } = world;
  const flights = traffic.flights.filter((flight) => timeline.shows(flight));
  const empty = isBusy(world)
    ? "None yet. Press Play to let the nodes go on."
    : "None. Choose one of your moves.";
  return (
    <div class="flights">
      <h2>Messages in flight</h2>
      {flights.length === 0 && <p class="quiet">{empty}</p>}
      <ol>
        {flights.slice(0, FLIGHTS_MAX).map((flight, at) => {
          const { id, from, to, text, tone, isHeld, leg } = flight;
          const obstacle = leg.obstacle();
          const isBehind = traffic.ahead(flight).some((other) => other.isHeld);
          const why = obstacle ?? (isBehind ? "behind a held message" : undefined);
          return (
            // Keyed by position, so that the focus stays on the button for the next message.
            <li key={at} id={id} class={`tone-${isHeld ? "held" : tone}`}>
              <span class="number">
                <span>{at + 1}</span>
              </span>
              <span class="what">
                <span>
                  {nameOf(from)} → {nameOf(to)}{" "}
                </span>
                <button
                  type="button"
                  class="says"
                  title="Show the real message"
                  onClick={() => inspect(flight)}
                >
                  {text}
                </button>
                {why && <span class="hint"> waits: {why}</span>}
              </span>
              <fieldset class="buttons" aria-label={`${text}, to ${nameOf(to)}`}>
                <MoveButton move={`deliver ${id}`} disabled={obstacle !== undefined}>
                  Deliver
                </MoveButton>
                <MoveButton
                  move={`${isHeld ? "release" : "hold"} ${id}`}
                  title="Keep it back while time goes on"
                >
                  {isHeld ? "Release" : "Hold"}
                </MoveButton>
                <MoveButton move={`drop ${id}`} title="Lose it, which breaks its connection">
                  Drop
                </MoveButton>
              </fieldset>
            </li>
          );
        })}
      </ol>
      {flights.length > FLIGHTS_MAX && (
        <p class="quiet">{flights.length - FLIGHTS_MAX} more wait behind these.</p>
      )}
    </div>
  );
}

function Frame({ message, close }: { readonly message: Message; close(): void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const shorten = (key: string, value: unknown) => {
    if (key === "bytes") return "(binary)";
    return typeof value === "string" && value.length > 400
      ? `${value.slice(0, 40).trim()}…`
      : value;
  };
  return (
    <dialog ref={dialog} onClose={close} aria-labelledby="frame-title">
      <h2 id="frame-title">“{message.text}”</h2>
      <p class="question-text">
        The real message from {nameOf(message.from)} to {nameOf(message.to)}, decoded:
      </p>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll */}
      <pre class="value" tabIndex={0}>
        {JSON.stringify(message.frame, shorten, 2)}
      </pre>
      <Button onClick={() => dialog.current?.close()}>Close</Button>
    </dialog>
  );
}
