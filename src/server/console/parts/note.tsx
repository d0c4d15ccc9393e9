/** Feedback on an action, and statements about health. */

import type { ComponentChildren } from "preact";
import type { Finding } from "#core/contracts/api/overview.ts";
import type { Note } from "../net/requests.ts";

/** The result of an action. Render it even without a note, so that screen readers announce one. */
export function Answer({ note }: { readonly note: Note | undefined }) {
  return (
    <div class="answer" role="status">
      {note && (
        <p class={`note note-${note.tone}`}>
          <strong>{note.title}</strong> {note.sentence}
        </p>
      )}
    </div>
  );
}

export function Banner({ finding: { tone, title, sentence } }: { readonly finding: Finding }) {
  return (
    <p class={`headline headline-${tone}`} role="status">
      <strong>{title}</strong> {sentence}
    </p>
  );
}

export type Tone = "ok" | "warn" | "bad" | "quiet";

/** A colored status badge. The text must be clear without the color. */
export function Pill({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <span class={`pill pill-${tone}`}>{children}</span>;
}
