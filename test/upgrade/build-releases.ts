/** Builds ahead the releases that the upgrade tests need. .ci/run does so while it installs. */
import { takeRelease } from "../../bench/guard/builds.ts";
import { VERSIONS } from "./releases.ts";

for (const version of VERSIONS) await takeRelease(version);
