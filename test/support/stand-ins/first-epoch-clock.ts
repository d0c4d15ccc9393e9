/**
 * The real clock, shifted so that a new group starts in epoch 1 and tests can name its versions.
 */

import { systemClock } from "#base/scheduling/system-clock.ts";
import { FIRST_EPOCH_MS } from "#core/entries/formats/epoch.ts";
import { functionsOf } from "./wall-clock.ts";

export const firstEpochClock = { ...functionsOf(systemClock), timeOfDayMs: () => FIRST_EPOCH_MS };
