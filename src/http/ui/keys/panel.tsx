/** The frame of the panel for one key. On a phone it replaces the tree. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { usePlace } from "./place.ts";

interface PanelProps {
  /** The accessible name. */
  readonly label: string;
  readonly title: ComponentChildren;
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Panel({ label, title, actions, children }: PanelProps) {
  const { hrefWith } = usePlace();
  const element = useRef<HTMLElement>(null);
  const focused = useRef<Element | null>(null);
  // Take the focus if its owner has just been hidden or removed, as the tree and the editor are.
  useLayoutEffect(() => {
    const active = document.activeElement;
    const owner = active === document.body ? focused.current : active;
    if (!owner?.checkVisibility()) element.current?.focus({ preventScroll: true });
    focused.current = document.activeElement;
  });
  return (
    <section
      ref={element}
      class="card keys-panel"
      aria-label={label}
      tabIndex={-1}
      onFocusIn={() => {
        focused.current = document.activeElement;
      }}
    >
      <div class="keys-panel-head">
        <h2>{title}</h2>
        <div class="buttons">
          {actions}
          <a class="keys-link" href={hrefWith({ key: undefined, new: undefined })}>
            Close
          </a>
        </div>
      </div>
      {children}
    </section>
  );
}
