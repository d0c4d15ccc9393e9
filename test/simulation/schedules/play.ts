/** `bun test/simulation/schedules/play.ts [NAME…] [--story] [--epilogue]`: see play-alone.ts. */
import { FAULTS } from "../faults/names.ts";
import { runSeed } from "../run.ts";
import { playNamed } from "./play-alone.ts";
import { SCHEDULES } from "./schedules.ts";

playNamed(SCHEDULES, FAULTS, runSeed);
