#!/usr/bin/env node
/**
 * The command `kvnode` of the npm package: runs the program on the Bun that npm has installed for
 * this machine, and passes arguments, input, signals and the exit code on.
 *
 * The package depends on Bun's binaries themselves. The package `bun` would bring the same ones,
 * but puts them in place by a script at the install, which every user would have to allow.
 */
import { spawn } from "node:child_process";
import { existsSync, constants as files, fstatSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { constants, devNull } from "node:os";
import { dirname, join } from "node:path";
import { isatty } from "node:tty";
import { fileURLToPath } from "node:url";

const HERE = dirname(fileURLToPath(import.meta.url));

/** As the program says it (src/base/exit-code.ts): 1 would be an answer. */
const FAULT = 70;

const CALLERS_EVERY_MS = 250;

const FLAGS = [
  // A node's settings are its environment and its flags, not a file that lies where it starts.
  "--no-env-file",
  `--config=${devNull}`,
  "--no-install",
  // It also holds when this process is killed by force and can pass nothing on.
  "--no-orphans",
];

/** The program: bundled beside this file in what `npm pack` makes, else the sources. */
function findProgram() {
  const bundled = join(HERE, "kvnode.js");
  return existsSync(bundled) ? bundled : join(HERE, "..", "src", "main.ts");
}

/** The path of Bun, or undefined where npm has not installed one that runs here. */
function findBun() {
  const system = process.platform === "win32" ? "windows" : process.platform;
  const processor = process.arch === "arm64" ? "aarch64" : process.arch;
  const binary = process.platform === "win32" ? "bun.exe" : "bun";
  const forGlibc = resolve(`@oven/bun-${system}-${processor}/bin/${binary}`);
  const forMusl = resolve(`@oven/bun-${system}-${processor}-musl/bin/${binary}`);
  // An npm that doesn't know C libraries installs both.
  if (forGlibc !== undefined && forMusl !== undefined) return runsOnMusl() ? forMusl : forGlibc;
  // The package `bun`, where somebody has that too, takes the binary out of the other one.
  return forGlibc ?? forMusl ?? resolve("bun/bin/bun.exe");
}

/** @param {string} file a package's name and the path in it */
function resolve(file) {
  try {
    return createRequire(import.meta.url).resolve(file);
  } catch {
    return undefined;
  }
}

function runsOnMusl() {
  const report = /** @type {{ header: object }} */ (process.report.getReport());
  return !("glibcVersionRuntime" in report.header);
}

/** `stdio` for the program: the standard streams, and others such as `3>file` or `<(sort a)`. */
function findDescriptors() {
  const directory = process.platform === "linux" ? "/proc/self/fd" : "/dev/fd";
  if (!existsSync(directory)) return "inherit";
  const open = readdirSync(directory).flatMap((name) => {
    try {
      return [{ fd: Number(name), stat: fstatSync(Number(name)) }];
    } catch {
      return [];
    }
  });
  // Node's own are those of its event loop, and pipes of which it holds both ends.
  const inherited = open.filter(({ stat }) => {
    if ((stat.mode & files.S_IFMT) === 0 || stat.mode === files.S_IFIFO) return false;
    const ends = open.filter((other) => other.stat.ino === stat.ino && other.stat.isFIFO());
    return ends.length < 2 || ends.some(({ fd }) => fd <= 2);
  });
  const numbers = inherited.map(({ fd }) => fd);
  const length = numbers.reduce((highest, fd) => Math.max(highest, fd), 2) + 1;
  return Array.from({ length }, (_, fd) => (fd <= 2 || numbers.includes(fd) ? fd : "ignore"));
}

const bun = findBun();
if (bun === undefined) {
  console.error(
    `kvnode: Bun for ${process.platform} on ${process.arch} is not installed. ` +
      "Install kvnode again on this machine, without --omit=optional.",
  );
  process.exit(FAULT);
}
const child = spawn(bun, [...FLAGS, findProgram(), ...process.argv.slice(2)], {
  stdio: findDescriptors(),
  env: { ...process.env, KVNODE_CALLED: "npx kvnode" },
});
child.once("error", (error) => {
  console.error(`kvnode: ${bun} can't be started: ${error.message}`);
  process.exitCode = FAULT;
});
child.once("exit", (code, signal) => {
  process.exit(code ?? 128 + constants.signals[signal ?? "SIGTERM"]);
});

/** Whether the program was told to stop; a second signal would end it at once. */
let told = false;
// A terminal sends Ctrl-C to all of its foreground processes, so the program has had it already.
const inTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor));
for (const signal of /** @type {const} */ (["SIGTERM", "SIGINT", "SIGHUP"])) {
  process.on(signal, () => {
    if (signal === "SIGTERM" || !inTerminal) child.kill(signal);
    told = true;
  });
}
// A signal to npx ends the shell between npx and this process, which hears nothing of it.
if (process.env.npm_command === "exec") {
  const callers = findCallers();
  setInterval(() => {
    if (told || findCallers() === callers) return;
    child.kill("SIGTERM");
    told = true;
  }, CALLERS_EVERY_MS).unref();
}

/** The processes that npx consists of, as one text: its shell, and npx itself if that is seen. */
function findCallers() {
  const parent = process.ppid;
  try {
    // `PID (NAME) STATE PARENT …`; some shells make way for us, so that npx itself is our parent.
    const [, name, above] =
      /\((.*)\) \S (\d+)/.exec(readFileSync(`/proc/${parent}/stat`, "utf8")) ?? [];
    return name?.endsWith("sh") ? `${parent} ${above}` : `${parent}`;
  } catch {
    return `${parent}`;
  }
}
