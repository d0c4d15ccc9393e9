/** Places the timeline in the diagram. Rows show the order of events, not their times. */
import type { Message, TimelineEvent } from "../../playground/timeline.ts";

const LABEL_HEIGHT = 26;
/** A generous average, so that a text never needs more room than it gets. */
export const LETTER_WIDTH = 7.2;

export interface Label {
  readonly event: TimelineEvent;
  readonly top: number;
}

export interface Arrow {
  readonly message: Message;
  readonly startY: number;
  /** Undefined while the message is in flight. */
  endY?: number;
  isLost?: boolean;
}

export function layOut(events: readonly TimelineEvent[], width: number) {
  const labels: Label[] = [];
  const arrows = new Map<Message, Arrow>();
  let y = 6;
  events.forEach((event, at) => {
    const before = events[at - 1];
    if (!("message" in event)) {
      const lines = Math.ceil((event.text.length * LETTER_WIDTH) / (width - 40));
      labels.push({ event, top: y + 6 });
      y += 10 + 18 * lines;
    } else if (event.kind === "sent") {
      const { from, text } = event.message;
      // One message to several nodes has one label.
      if (before?.kind !== "sent" || before.message.from !== from || before.message.text !== text) {
        labels.push({ event, top: y + 5 });
        y += LABEL_HEIGHT;
      }
      arrows.set(event.message, { message: event.message, startY: y });
    } else {
      y += event.message.request === undefined ? 16 : 6;
      Object.assign(arrows.get(event.message) ?? {}, { endY: y, isLost: event.kind === "lost" });
    }
  });
  return { labels, arrows: [...arrows.values()], nowY: y + 30 };
}
