/**
 * The real clock, shifted so that a new group starts in epoch 1 and tests can name its versions.
 */
import { type Clock, systemClock } from "../../src/base/clock.ts";
import { FIRST_EPOCH_MS } from "../../src/entries/epoch.ts";

export const firstEpochClock: Clock = { ...systemClock, timeOfDayMs: () => FIRST_EPOCH_MS };
