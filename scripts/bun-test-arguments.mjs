/** Finds out what was typed after `bun test`, which Bun leaves out of `process.argv`. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";

const COMMAND_LINE = "/proc/self/cmdline";
const NAME_OPTIONS = ["-t", "--test-name-pattern", "--grep"];
/** The options whose value may be the next argument. */
const VALUE_OPTIONS = [
  ...NAME_OPTIONS,
  ...["--timeout", "--rerun-each", "--retry", "--seed", "--max-concurrency", "--shard"],
  ...["--coverage-reporter", "--coverage-dir", "--reporter", "--reporter-outfile"],
  ...["--path-ignore-patterns", "--parallel-delay", "--timings", "--preload", "--env-file"],
];

/** Returns undefined on a system that has neither /proc nor `ps`. */
export function ownArguments() {
  const words = existsSync(COMMAND_LINE)
    ? readFileSync(COMMAND_LINE, "utf8").split("\0").slice(0, -1)
    : wordsFromPs();
  if (words === undefined) return undefined;
  const command = words.indexOf("test");
  // Bun also accepts `bun --watch test`.
  const leading = words.slice(0, command).filter((word) => word === "--watch");
  return [...leading, ...words.slice(command + 1)];
}

function wordsFromPs() {
  const ps = spawnSync("ps", ["-ww", "-o", "args=", "-p", `${process.pid}`], { encoding: "utf8" });
  return ps.status === 0 ? splitCommandLine(ps.stdout) : undefined;
}

/**
 * `ps` prints no quotes, so a test's name is taken to last until the next option or test path.
 *
 * @param {string} line
 */
export function splitCommandLine(line) {
  /** @type {string[]} */
  const words = [];
  for (const word of line.trim().split(" ")) {
    const options = [words.at(-2), /^(.+?)=/.exec(words.at(-1) ?? "")?.[1]];
    const followsName = NAME_OPTIONS.some((option) => options.includes(option));
    const continuesName = followsName && !/^-|\btest\/|\.test\b/.test(word);
    words.push(continuesName ? `${words.pop()} ${word}` : word);
  }
  return words;
}

/**
 * Whether the arguments include a file, a folder or a part of a path.
 *
 * @param {string[]} args
 */
export function namesFiles(args) {
  return args.some(
    (arg, at) => !arg.startsWith("-") && !VALUE_OPTIONS.includes(args[at - 1] ?? ""),
  );
}
