/** What injected bugs do to watches, where that exceeds a line. Correct code calls none of it. */

import type { Entry } from "../entries/formats/entry.ts";
import type { Replica } from "../entries/replica.ts";

/** Drops the entries that later writes have replaced. */
export function stillCurrent(write: readonly Entry[], replica: Replica | undefined): Entry[] {
  return write.filter(({ key, sequence }) => replica?.getStored(key)?.sequence === sequence);
}
