/** The upgrade of a cluster from the last release, which takes too long for every push. */
import { describe } from "bun:test";
import { releaseOf } from "./deployments.ts";
import { testClusterUpgradeFrom } from "./scenarios.ts";

const old = releaseOf("0.5");

describe.if(old.isAvailable)("from 0.5", () => testClusterUpgradeFrom(old));
