/**
 * Builds the executable:
 * `bun scripts/build.ts [--quiet] [--no-trim] [--target bun-linux-arm64] [--out FILE]`.
 *
 * Bytecode cuts the startup time to a third. The embedded source map and unminified names keep
 * stack traces readable on a machine that has only the executable.
 */
import { mkdirSync, renameSync, rmSync, statSync, utimesSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { handleEarlySignals } from "./early-signals.ts";
import { requireNotices } from "./licenses.ts";
import { PROGRAM } from "./program.ts";

const { values: options } = parseArgs({
  allowNegative: true,
  options: {
    quiet: { type: "boolean", default: false },
    // Only Bun's own releases can be trimmed.
    trim: { type: "boolean", default: true },
    target: { type: "string" },
    out: { type: "string", default: "dist/kvnode" },
  },
});

const isLinux = (options.target ?? `bun-${process.platform}`).startsWith("bun-linux");
const startedAt = new Date();
// Build in a temporary directory and rename, because a running executable cannot be overwritten.
const scratch = join(dirname(options.out), `.build-${process.pid}`);
const unfinished = join(scratch, basename(options.out));
mkdirSync(scratch, { recursive: true });
process.on("exit", () => rmSync(scratch, { recursive: true }));

const result = await Bun.build({
  ...PROGRAM,
  compile: {
    outfile: unfinished,
    ...(options.target === undefined ? {} : { target: options.target as Bun.Build.CompileTarget }),
    // A node is configured by its environment and flags, never by files in its working directory.
    autoloadDotenv: false,
    autoloadBunfig: false,
    // See HEADER_BYTES_MAX in src/server/http/server/server.ts.
    execArgv: ["--max-http-header-size=65536"],
    // Removes Bun's own command line, which is over a third of the file, and keeps every API and
    // the JIT. The option is experimental, so it is used only on Linux, where CI tests the result.
    trim: options.trim && isLinux,
  },
  bytecode: true,
  // Code behind an `import()` then takes no memory until it is used.
  splitting: true,
  sourcemap: "linked",
});

if (!result.success || result.metafile === undefined) {
  for (const message of result.logs) console.error(message);
  process.exit(1);
}
requireNotices(Object.keys(result.metafile.inputs));

if (isLinux) {
  try {
    handleEarlySignals(unfinished);
  } catch (error) {
    console.warn(
      `${options.out} works, but as PID 1 in a container it ignores a SIGTERM during ` +
        `startup: early-signals.ts cannot patch this file (${(error as Error).message}).`,
    );
  }
}

// Use the build's start time, so that a source file saved during the build triggers a rebuild.
utimesSync(unfinished, startedAt, startedAt);
renameSync(unfinished, options.out);
if (!options.quiet) {
  const megabytes = statSync(options.out).size / 1e6;
  const seconds = (Date.now() - startedAt.getTime()) / 1000;
  console.log(`${options.out}  ${megabytes.toFixed(0)} MB  ${seconds.toFixed(1)} s`);
}
