/** The rehearsal with names instead of addresses, and links of 10 Mbit/s. See DESIGN.md. */
import { test } from "bun:test";
import { byTier } from "../support/runner/tier.ts";
import { NETWORK_PROCEDURES } from "./network-procedures.ts";
import { PROCEDURES, type Procedure } from "./procedures.ts";
import { rehearse } from "./rehearse.ts";
import { HANG_MS, type Kind, SMALL } from "./size.ts";

const FORM = byTier<{ kinds: Kind[]; procedures: readonly Procedure[] }>({
  all: { kinds: ["group"], procedures: NETWORK_PROCEDURES },
  long: { kinds: ["group", "cluster"], procedures: [...NETWORK_PROCEDURES, ...PROCEDURES] },
});

test.each(FORM.kinds)(
  "an application with every feature keeps running on slow links and without DNS, in a %s",
  (kind) => rehearse({ kind, size: SMALL, isWide: true }, FORM.procedures),
  10 * HANG_MS,
);
