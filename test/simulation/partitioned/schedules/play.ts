/** `bun test/simulation/partitioned/schedules/play.ts [NAME…] [FLAG…]`: see play-alone.ts. */
import { playNamed } from "../../schedules/play-alone.ts";
import { FAULTS } from "../faults/names.ts";
import { runClusterSeed } from "../run.ts";
import { CLUSTER_SCHEDULES } from "./schedules.ts";

playNamed(CLUSTER_SCHEDULES, FAULTS, runClusterSeed);
