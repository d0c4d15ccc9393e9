import type { Write } from "#core/entries/formats/entry.ts";

type Decoded<Some extends Write> = Omit<Some, "value"> & {
  readonly value: string | Extract<Some["value"], undefined>;
};

/** A copy of a write or a put whose value is a string, even if it was received as bytes. */
export function decoded<Some extends Write>(write: Some): Decoded<Some> {
  return { ...write, value: write.value?.toString() } as Decoded<Some>;
}
