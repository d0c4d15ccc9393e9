/**
 * The real clock, shifted so that a new group starts in epoch 1 and tests can name its versions.
 */
import { FIRST_EPOCH_MS } from "../../src/entries/epoch.ts";
import { systemClock } from "../../src/scheduling/system-clock.ts";

export const firstEpochClock = { ...systemClock, timeOfDayMs: () => FIRST_EPOCH_MS };
