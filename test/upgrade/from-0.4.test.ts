/** Upgrades from release 0.4, which adds consumer groups, binary keys and packed collections. */
import { describe } from "bun:test";
import { releaseOf } from "./deployments.ts";
import { testUpgradesFrom } from "./scenarios.ts";

const old = releaseOf("0.4");

describe.if(old.isAvailable)("from 0.4", () => testUpgradesFrom(old));
