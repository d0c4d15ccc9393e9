/** Buttons that know what the user's token allows. */
import type { ComponentChildren } from "preact";
import { useDenial } from "../shell/contexts.ts";
import type { Permission } from "../shell/permissions.ts";

export interface ButtonProps {
  readonly children: ComponentChildren;
  /** Without it, the button submits its form. */
  readonly onClick?: (() => unknown) | undefined;
  readonly look?: "plain" | "strong" | "danger";
  readonly small?: boolean;
  /** Without this permission the button is disabled. Put a `Denied` near it to say why. */
  readonly needs?: Permission | undefined;
  readonly disabled?: boolean | undefined;
  /** The accessible name, if the text alone is ambiguous. */
  readonly label?: string | undefined;
  readonly pressed?: boolean | undefined;
}

export function Button(props: ButtonProps) {
  const { children, onClick, look = "plain", small, needs, disabled, label, pressed } = props;
  const denial = useDenial(needs);
  const isOff = denial !== undefined || disabled === true;
  // Unlike `disabled`, `aria-disabled` keeps the keyboard focus while an action is in progress.
  return (
    <button
      type={onClick ? "button" : "submit"}
      class={small ? `${look} small` : look}
      aria-disabled={isOff || undefined}
      aria-label={label}
      aria-pressed={pressed}
      title={denial}
      onClick={(event) => (isOff ? event.preventDefault() : void onClick?.())}
    >
      {children}
    </button>
  );
}

/** Says why the user's token lacks a permission. It renders nothing if the token has it. */
export function Denied({ needs }: { readonly needs: Permission }) {
  const denial = useDenial(needs);
  return denial === undefined ? null : <p class="hint denied">{denial}</p>;
}
