/** The names that a story uses for its nodes, by lane. */

export interface Cast {
  readonly noun: "node" | "worker";
  /** The controller's lane, if there is one. */
  readonly controller?: number;
}

/** For example, `node 0`, `nodes 0 and 1` or `workers 0 and 1 and the controller`. */
export function namesOf(cast: Cast, lanes: readonly number[]): string {
  const numbers = lanes.filter((lane) => lane !== cast.controller).toSorted((a, b) => a - b);
  const many = numbers.length > 1 ? "s" : "";
  const nodes = numbers.length === 0 ? [] : [`${cast.noun}${many} ${listOf(numbers)}`];
  return listOf(numbers.length < lanes.length ? [...nodes, "the controller"] : nodes);
}

/** For example, `0, 1 and 2`. */
export function listOf(items: readonly (string | number)[]): string {
  const others = items.slice(0, -1).join(", ");
  return others === "" ? `${items.at(-1) ?? ""}` : `${others} and ${items.at(-1)}`;
}

export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
