/** Runs the model checker spin on replication.pml, which needs a C compiler too. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The constants of the model. There are always two keys. */
export type Size = Record<"N" | "W" | "ELECTIONS" | "WRITES" | "LOSSES", number>;

export const SMALLEST: Size = { N: 3, W: 1, ELECTIONS: 2, WRITES: 2, LOSSES: 1 };

export const MODEL = join(import.meta.dir, "replication.pml");

const MEMORY_MIB = 12_288;
/** Far above the longest run, which has about 50 steps. */
const DEPTH = 200;
/** A counterexample is looked for among the runs with fewer steps. */
const COUNTEREXAMPLE_DEPTH = 16;

/** Visits every state and returns their number. Throws if it cannot, or if an assertion fails. */
export function verify(size: Size, depth = DEPTH): number {
  const verifier = [`-m${depth}`, "-w26"];
  const { report, steps } = search(size, "none", { compiler: ["-O2"], verifier });
  if (steps.length > 0) throw new Error(`An assertion fails after:\n${steps.join("\n")}`);
  // The verifier reports 0 errors even if a limit has cut its search short.
  if (!report.includes("errors: 0") || /not completed|too small/.test(report)) {
    throw new Error(`The search was not exhaustive:\n${report}`);
  }
  return Number(/(\S+) states, stored/.exec(report)?.[1]);
}

/** The shortest run that fails an assertion with this mistake, or nothing if there is none. */
export function counterexample(size: Size, mistake: string): string[] {
  const verifier = ["-i", `-m${COUNTEREXAMPLE_DEPTH}`];
  return search(size, mistake, { compiler: ["-O0", "-DREACH"], verifier }).steps;
}

/** Whether a search that is not told the run finds the mistake. It stops at the first failure. */
export function isFound(size: Size, mistake: string): boolean {
  const verifier = [`-m${DEPTH}`, "-w26"];
  return search(size, mistake, { compiler: ["-O1"], verifier }).steps.length > 0;
}

/** Plays these steps, which takes no compiler and no search. A step that is not enabled blocks. */
export function play(size: Size, mistake: string, steps: readonly string[]) {
  const RUN = steps.map((step) => `d_step { ${step}; check() }`).join("; ");
  using directory = directoryWithModel(`#define RUN ${RUN}\n`);
  const words = [...definesOf(size, mistake), "-T", "model"];
  const { stdout, stderr } = spawnSync("spin", words, { cwd: directory.path, encoding: "utf8" });
  if (stdout.includes("assertion violated")) return "fails";
  if (!stdout.includes("process created")) throw new Error(`spin did not run:\n${stdout}${stderr}`);
  return stdout.includes("timeout") ? "blocks" : "passes";
}

type Flags = Record<"compiler" | "verifier", readonly string[]>;

function search(size: Size, mistake: string, flags: Flags) {
  using directory = directoryWithModel();
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: directory.path, encoding: "utf8", stdio: "pipe" });
  const defines = definesOf(size, mistake);
  run("spin", ...defines, "-a", "model");
  // Every step uses shared state, so partial-order reduction would gain nothing.
  const always = ["-w", "-DSAFETY", "-DNOREDUCE", `-DMEMLIM=${MEMORY_MIB}`];
  run("gcc", ...always, ...flags.compiler, "-o", "pan", "pan.c");
  const report = run("./pan", "-n", ...flags.verifier);
  const failed = report.includes("assertion violated");
  const trail = failed ? run("spin", ...defines, "-T", "-B", "-t", "model") : "";
  return { report, steps: trail.split("\n").filter((line) => /^w?\d/.test(line)) };
}

function definesOf(size: Size, mistake: string): string[] {
  const constants = { ...size, KEYS: 2, MISTAKE: mistake.replaceAll("-", "_") };
  return Object.entries(constants).map(([name, value]) => `-D${name}=${value}`);
}

/** spin writes its files into the working directory. */
function directoryWithModel(header = "") {
  const path = mkdtempSync(join(tmpdir(), "kvnode-model-"));
  writeFileSync(join(path, "model"), header + readFileSync(MODEL, "utf8"));
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true }) };
}
