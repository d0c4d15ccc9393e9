/** Collects what a scan yields, without its pauses and its deleted or expired keys. */
export function liveOf<T extends { readonly value?: string | undefined }>(
  scan: Iterable<T | undefined>,
): T[] {
  return [...scan].filter((entry): entry is T => entry?.value !== undefined);
}
