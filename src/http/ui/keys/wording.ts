/** Short texts for keys, values and TTLs. */

/** Truncates a string to `most` characters, including a final `…`. */
export function shorten(text: string, most: number): string {
  // A character has at most two code units, and the text may have millions.
  const characters = [...text.slice(0, 2 * most + 1)];
  return characters.length <= most ? text : `${characters.slice(0, most - 1).join("")}…`;
}

/** Rounds a remaining TTL for a list: `30 s`, `30 min`, `3 days`. */
export function timeLeft(ms: number): string {
  const seconds = Math.max(0, ms / 1_000);
  if (seconds < 120) return `${Math.ceil(seconds)} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.round(seconds / 3_600)} h`;
  return `${Math.round(seconds / 86_400)} days`;
}

/** A remaining TTL in its two largest units: `42 s`, `29 min 59 s`, `2 d 23 h`. */
export function countdown(ms: number): string {
  const seconds = Math.max(0, Math.ceil(ms / 1_000));
  const [minutes, hours] = [Math.floor(seconds / 60), Math.floor(seconds / 3_600)];
  if (minutes === 0) return `${seconds} s`;
  if (hours === 0) return `${minutes} min ${seconds % 60} s`;
  if (hours < 24) return `${hours} h ${minutes % 60} min`;
  return `${Math.floor(hours / 24)} d ${hours % 24} h`;
}
