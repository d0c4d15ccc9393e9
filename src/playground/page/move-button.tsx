/** A button that makes one move. */
import { type ComponentChildren, createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Player } from "./player.ts";
import { tourStepOf } from "./tour.ts";

export const PlayerContext = createContext(undefined as unknown as Player);

interface MoveButtonProps {
  readonly move: string;
  readonly children: ComponentChildren;
  readonly look?: string | undefined;
  readonly title?: string | undefined;
  readonly disabled?: boolean | undefined;
  readonly pressed?: boolean;
}

export function MoveButton({
  move,
  children,
  look = "plain small",
  title,
  disabled,
  pressed,
}: MoveButtonProps) {
  const player = useContext(PlayerContext);
  const isOff = disabled || player.session.limit !== undefined;
  return (
    <button
      type="button"
      class={tourStepOf(player)?.move === move ? `${look} suggested` : look}
      title={title}
      data-move={move}
      aria-disabled={isOff || undefined}
      aria-pressed={pressed}
      onClick={() => isOff || player.move(move)}
    >
      {children}
    </button>
  );
}
