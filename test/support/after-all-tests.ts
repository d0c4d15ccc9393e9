/** Cleans up after the last test. Preloaded by bunfig.toml. */
import { afterAll } from "bun:test";
import { endProcesses } from "./kvnode-process.ts";

afterAll(endProcesses);
