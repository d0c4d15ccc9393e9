/** What the simulator needs of the global `Bun`. */

/** Compares plain data. As in Bun, an undefined property equals a missing one. */
export function deepEquals(one: unknown, other: unknown): boolean {
  if (!(one instanceof Object && other instanceof Object)) return Object.is(one, other);
  if (Array.isArray(one) !== Array.isArray(other)) return false;
  const keys = Object.keys({ ...one, ...other });
  return keys.every((key) => deepEquals(Reflect.get(one, key), Reflect.get(other, key)));
}
