import type { ComponentChildren } from "preact";

export type Tone = "ok" | "warn" | "bad" | "quiet";

/** A colored status badge. The text must be clear without the color. */
export function Pill({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <span class={`pill pill-${tone}`}>{children}</span>;
}
