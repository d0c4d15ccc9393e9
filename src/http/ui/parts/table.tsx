import type { ComponentChildren } from "preact";

interface TableProps {
  /** The accessible name. */
  readonly label: string;
  readonly headings: readonly string[];
  readonly class?: string;
  /** The rows. */
  readonly children: ComponentChildren;
}

/** A table that scrolls sideways by itself if the screen is too narrow. */
export function Table({ label, headings, class: name, children }: TableProps) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it
    <div class="table-scroll" tabIndex={0}>
      <table class={name} aria-label={label}>
        <thead>
          <tr>
            {headings.map((heading) => (
              <th key={heading} scope="col">
                {heading}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}
