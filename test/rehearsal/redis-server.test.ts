/** The rehearsal of a group whose members run under `kvnode redis-server`. See DESIGN.md. */
import { test } from "bun:test";
import { AS_REDIS_SERVER } from "../support/processes/kvnode-process.ts";
import { byTier } from "../support/runner/tier.ts";
import { PROCEDURES, rollingRestart } from "./procedures.ts";
import { rehearse } from "./rehearse.ts";
import { HANG_MS, SMALL } from "./size.ts";

const SELECTED = byTier({ all: [rollingRestart], long: PROCEDURES });

test(
  "an application with every feature keeps running in a group under kvnode redis-server",
  () => rehearse({ kind: "group", size: SMALL, env: AS_REDIS_SERVER }, SELECTED),
  10 * HANG_MS,
);
