/** The center of the page: the diagram, and a line that says what has just happened. */
import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import { Button } from "#server/console/parts/controls.tsx";
import type { Finding } from "../course/lights.ts";
import type { Session } from "../course/session.ts";
import { statusOf } from "../course/status.ts";
import { type Message, nameOf } from "../course/timeline.ts";
import { ChallengePlayer } from "./challenge-player.ts";
import { ClusterMap } from "./cluster-map.tsx";
import { Diagram } from "./diagram.tsx";
import { PlayerContext } from "./move-button.tsx";
import type { Offers } from "./node-actions.ts";

interface StageProps {
  readonly session: Session;
  readonly offers: Offers;
  /** The violation to highlight. */
  readonly broken: Finding | undefined;
  readonly seeks: unknown;
  inspect(message: Message): void;
}

export function Stage({ session, offers, broken, seeks, inspect }: StageProps) {
  const player = useContext(PlayerContext);
  const { isReplaying, game } = player;
  const hasClients = !game.challenge || /read|write/.test(game.challenge.controls.join());
  // Collapse the cluster map while a repair is replayed with client requests, to give the diagram
  // more space.
  const isOpen = !(hasClients && player instanceof ChallengePlayer && player.trial);
  const { proof = [], lateMessage } = broken ?? {};
  const proves = (message: Message) =>
    message === lateMessage || proof.some(({ request }) => request === message.request);
  return (
    <section class="card stage" aria-label="The simulation" aria-busy={isReplaying}>
      <ClusterMap world={session.world} hasClients={hasClients} isOpen={isOpen} />
      <Diagram session={session} offers={offers} proves={proves} seeks={seeks} inspect={inspect} />
      <p class="latest" role="status">
        {isReplaying ? "Replaying your moves…" : (session.limit ?? statusOf(session))}
        {broken && <span class="alarm tone-bad">✗ {broken.sentence}</span>}
      </p>
    </section>
  );
}

/**
 * Scrolls the page until the end of the diagram is in view. On a phone, the controls or a story's
 * caption are fixed to the bottom of the window, in a bar whose height depends on its text.
 */
export function uncoverNewestEvents(): void {
  const bars = [...document.querySelectorAll(".telling, .controls, .time")];
  const bar = bars.find((it) => getComputedStyle(it).position === "fixed");
  const sheet = document.querySelector(".sheet");
  if (!bar || !sheet) return;
  scrollBy(0, Math.max(0, sheet.getBoundingClientRect().bottom - bar.getBoundingClientRect().top));
}

export function Frame({ message, close }: { readonly message: Message; close(): void }) {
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
