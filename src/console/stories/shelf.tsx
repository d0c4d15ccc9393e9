/** The list of stories. A narrow window shows a drop-down instead. */
import { Fragment } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Field } from "../parts/controls.tsx";
import { startOf } from "./position.ts";
import type { Classic, Story } from "./story.ts";
import { type Player, reveal } from "./use-player.ts";

interface ShelfProps {
  readonly stories: readonly (Story | Classic)[];
  readonly player: Player;
}

export function Shelf({ stories, player }: ShelfProps) {
  const open = player.position.story;
  const sections = Object.entries({
    "How replication behaves": stories.filter(({ withBug }) => withBug === undefined),
    "What one bug can do": stories.filter(({ withBug }) => withBug !== undefined),
  });
  const list = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const [shelf, entry] = [list.current, list.current?.querySelector("[aria-current]")];
    if (shelf && entry) reveal(shelf, entry);
  }, [open]);
  const choose = (index: number) => player.go(startOf(stories[index] ?? open));
  // The list is one stop for the Tab key, so that the controls are not thirty stops away.
  const moveOn = (event: KeyboardEvent) => {
    const offset = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (offset === undefined) return;
    event.preventDefault();
    const next = list.current?.querySelectorAll("button")[stories.indexOf(open) + offset];
    next?.focus();
    next?.click();
  };
  return (
    <>
      <nav class="shelf" aria-label="Stories" ref={list}>
        {sections.map(([title, entries]) => (
          <Fragment key={title}>
            <h2>{title}</h2>
            <ol>
              {entries.map((story) => (
                <li key={story.name}>
                  <button
                    type="button"
                    aria-current={story === open || undefined}
                    tabIndex={story === open ? 0 : -1}
                    onClick={() => player.go(startOf(story))}
                    onKeyDown={moveOn}
                  >
                    {story.title}
                  </button>
                </li>
              ))}
            </ol>
          </Fragment>
        ))}
      </nav>
      <div class="shelf-small">
        <Field label="Story">
          <select value={open.name} onChange={(event) => choose(event.currentTarget.selectedIndex)}>
            {stories.map(({ name, title }) => (
              <option key={name} value={name}>
                {title}
              </option>
            ))}
          </select>
        </Field>
      </div>
    </>
  );
}
