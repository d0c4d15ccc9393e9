/**
 * Decides whether a test that needs a tool or a capability runs: `test.if(has("zsh"))(…)`.
 *
 * A missing need skips the test. In CI, where .ci/run sets TEST_STRICT, it fails the test file
 * instead, unless TEST_WITHOUT declares that the machine lacks it. There, `tools` stands for
 * everything that can be installed.
 */

const { TEST_STRICT, TEST_WITHOUT = "" } = process.env;
const DECLARED = TEST_WITHOUT.split(",");
/**
 * The needs that no package provides. `root` is the right to mount and to create namespaces, and
 * `loop` stands for loop devices.
 */
const CAPABILITIES = ["root", "loop", "docker"];

const noted = new Set<string>();

/** By default, the need is a program on the PATH. */
export function has(need: string, isPresent = Bun.which(need) !== null): boolean {
  if (isPresent) return true;
  const isTool = !CAPABILITIES.includes(need);
  if (TEST_STRICT && !DECLARED.includes(need) && !(isTool && DECLARED.includes("tools"))) {
    throw new Error(`This machine lacks ${need}. Provide it, or add it to TEST_WITHOUT.`);
  }
  return skip(need);
}

/** Unlike a missing program, another system is no failure in CI. `feature` is the reason. */
export function hasLinux(feature: string): boolean {
  return process.platform === "linux" || skip(`Linux for ${feature}`);
}

function skip(need: string): false {
  if (!noted.has(need)) process.stderr.write(`Skipping the tests that need ${need}.\n`);
  noted.add(need);
  return false;
}

/** Whether the command exists and exits with 0. */
export function succeeds(...command: string[]): boolean {
  return Bun.which(command[0] ?? "") !== null && Bun.spawnSync(command).success;
}
