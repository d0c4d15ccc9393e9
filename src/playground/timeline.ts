/** What has happened in a session, in order. The diagram draws it. */

/** A node's letter, or a client's number. */
export type Lane = string;
export const CONTROLLER: Lane = "K";
export type Tone = "plain" | "data" | "good" | "bad" | "election";

export interface Words {
  readonly text: string;
  readonly tone: Tone;
  /** Heartbeats, handshakes and other messages that say nothing new. */
  readonly isRoutine?: boolean;
}

export interface Message extends Words {
  /** Its route, type and ordinal, such as `A-B-entries-1`. Other messages don't affect it. */
  readonly id: string;
  readonly from: Lane;
  readonly to: Lane;
  /** The decoded frame, or a client's request or reply. */
  frame: unknown;
  /** The number of the client request that it belongs to. */
  readonly request?: number;
  isHeld: boolean;
}

export type Happening =
  | { readonly kind: "sent" | "arrived" | "lost"; readonly message: Message }
  /** A node's role or data has changed. */
  | ({ readonly kind: "state"; readonly lane: Lane; readonly sentence: string } & Words)
  /** A fault, an operator's request, or a move that was impossible. */
  | ({ readonly kind: "note" | "skipped" } & Words);

export type TimelineEvent = Happening & { readonly atMs: number };

export class Timeline {
  readonly events: TimelineEvent[] = [];
  showsRoutine = false;
  /** Counts the events that were visible when they happened. */
  news = 0;
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  add(happening: Happening): void {
    this.events.push({ ...happening, atMs: this.#nowMs() });
    if (!("message" in happening) || this.shows(happening.message)) this.news += 1;
  }

  note(text: string, tone: Tone = "plain"): void {
    this.add({ kind: "note", text, tone });
  }

  shows(message: Words): boolean {
    return this.showsRoutine || !message.isRoutine;
  }

  visible(from = 0): TimelineEvent[] {
    return this.events.slice(from).filter((it) => !("message" in it) || this.shows(it.message));
  }
}

export function isClient(lane: Lane): boolean {
  return lane <= "9";
}

export function nameOf(lane: Lane): string {
  if (lane === CONTROLLER) return "Controller";
  return isClient(lane) ? `Client ${lane}` : lane;
}

export function sentenceOf(event: Happening): string {
  if (!("message" in event)) return event.kind === "state" ? event.sentence : event.text;
  const { from, to, text } = event.message;
  const inSentence = (lane: Lane) =>
    nameOf(lane).replace("Client", "client").replace("Controller", "the controller");
  if (event.kind === "sent") return `${nameOf(from)} sends “${text}” to ${inSentence(to)}.`;
  if (event.kind === "arrived") return `${nameOf(to)} gets “${text}” from ${inSentence(from)}.`;
  return `“${text}” never reaches ${inSentence(to)}.`;
}
