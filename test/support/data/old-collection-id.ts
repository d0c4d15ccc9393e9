/** Collection IDs as the releases before 1.0.0-rc.3 have stored them. */

/** Clears the bit that `hasStableNameHashes` reads, which is the highest one of the first digit. */
export function toOldId(id: string): string {
  return id.charAt(0) + String.fromCharCode(id.charCodeAt(1) - 32) + id.slice(2);
}
