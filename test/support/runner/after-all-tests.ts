/** Cleans up after the last test. Preloaded by bunfig.toml. */
import { afterAll } from "bun:test";
import { endProcesses } from "../processes/kvnode-process.ts";

afterAll(endProcesses);
