/** Every feature beside every procedure. See DESIGN.md. */
import { test } from "bun:test";
import { PROCEDURES } from "./procedures.ts";
import { rehearse } from "./rehearse.ts";
import { HANG_MS, SIZE } from "./size.ts";

test.each(["group", "cluster"] as const)(
  "an application with every feature runs through every procedure of a %s",
  (kind) => rehearse({ kind, size: SIZE }, PROCEDURES),
  10 * HANG_MS,
);
