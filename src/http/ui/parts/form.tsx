import type { ComponentChildren } from "preact";

interface FormProps {
  /** Receives the values of the named controls. */
  readonly onSubmit: (fields: Readonly<Record<string, string | undefined>>) => unknown;
  readonly class?: string;
  readonly children: ComponentChildren;
}

/** A form that is handled in the page. */
export function Form({ onSubmit, class: name, children }: FormProps) {
  const submit = (event: Event) => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    onSubmit(Object.fromEntries([...data].map(([field, value]) => [field, String(value)])));
  };
  return (
    <form class={name} onSubmit={submit}>
      {children}
    </form>
  );
}

/** Labels the control inside it. */
export function Field({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the control is among the children
    <label class="field">
      <span>{label}</span>
      {children}
    </label>
  );
}
