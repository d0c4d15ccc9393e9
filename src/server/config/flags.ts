/** Converts between the names of a setting as a variable and as a flag. */

/** `WRITE_QUORUM` → `--write-quorum`. */
export function flagOf(variable: string): string {
  return `--${variable.toLowerCase().replaceAll("_", "-")}`;
}

/** Converts parsed options to variables: `{ writeQuorum: 3 }` → `{ WRITE_QUORUM: "3" }`. */
export function variablesOf(options: object): Record<string, string> {
  const named = Object.entries(options).map(([name, value]) => {
    return [name.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase(), String(value)];
  });
  return Object.fromEntries(named);
}
