/** Runs the model checker spin on replication.pml, which needs a C compiler too. */
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The constants of the model. There are always two keys. */
export type Size = Record<"N" | "W" | "ELECTIONS" | "WRITES" | "LOSSES", number>;

export const SMALLEST: Size = { N: 3, W: 1, ELECTIONS: 2, WRITES: 2, LOSSES: 1 };

const MEMORY_MIB = 8_192;
/** Far above the longest run, which has about 50 steps. */
const DEPTH = 200;
/** A counterexample is looked for among the runs with fewer steps. */
const COUNTEREXAMPLE_DEPTH = 16;

/** Visits every state and returns their number. Throws if it cannot, or if an assertion fails. */
export function verify(size: Size, depth = DEPTH): number {
  const { report, steps } = search(size, { compiler: ["-O2"], verifier: [`-m${depth}`, "-w26"] });
  if (steps.length > 0) throw new Error(`An assertion fails after:\n${steps.join("\n")}`);
  // The verifier reports 0 errors even if a limit has cut its search short.
  if (!report.includes("errors: 0") || /not completed|too small/.test(report)) {
    throw new Error(`The search was not exhaustive:\n${report}`);
  }
  return Number(/(\S+) states, stored/.exec(report)?.[1]);
}

/** The shortest run that fails an assertion with this name defined, or nothing if there is none. */
export function counterexample(size: Size, name: string): string[] {
  const macro = name.toUpperCase().replaceAll("-", "_");
  const verifier = ["-i", `-m${COUNTEREXAMPLE_DEPTH}`];
  return search({ ...size, [macro]: 1 }, { compiler: ["-O0", "-DREACH"], verifier }).steps;
}

function search(size: Size, flags: Record<"compiler" | "verifier", readonly string[]>) {
  const cwd = mkdtempSync(join(tmpdir(), "kvnode-model-"));
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd, encoding: "utf8", stdio: "pipe" });
  const defines = Object.entries({ ...size, KEYS: 2 }).map(([name, value]) => `-D${name}=${value}`);
  try {
    copyFileSync(join(import.meta.dir, "replication.pml"), join(cwd, "model"));
    run("spin", ...defines, "-a", "model");
    // Every step uses shared state, so partial-order reduction would gain nothing.
    const always = ["-w", "-DSAFETY", "-DNOREDUCE", `-DMEMLIM=${MEMORY_MIB}`];
    run("gcc", ...always, ...flags.compiler, "-o", "pan", "pan.c");
    const report = run("./pan", "-n", ...flags.verifier);
    const failed = report.includes("assertion violated");
    const trail = failed ? run("spin", ...defines, "-T", "-B", "-t", "model") : "";
    return { report, steps: trail.split("\n").filter((line) => /^w?\d/.test(line)) };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
