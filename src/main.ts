/** The entry point. It runs the command line and, for `serve`, starts the configured role. */

// First, because it records the open file descriptors before other modules add theirs.
import "./cli/guard/open-files.ts";
import type { OnLinkRules } from "./api/link-rules.ts";
import { EXIT } from "./base/exit-code.ts";
import { withHttps } from "./base/loopback.ts";
import { type ProgramParts, runProgram } from "./cli/program.ts";
import { isSettingOfDetail, type ReadSettings } from "./config/read-settings.ts";
import { labPage } from "./http/pages/lab-page.ts";
import { addCluster } from "./lab/cluster.ts";
import { addProve } from "./lab/prove.ts";
import { countingLogger } from "./logging/log.ts";
import { createLogger, writeLine } from "./logging/log-output.ts";
import { serveController } from "./serving/controller.ts";
import { serveGroupNode } from "./serving/group-node.ts";
import { warmUp } from "./serving/warm-up/warm-up.ts";
import { serveWorker } from "./serving/worker.ts";
import { storedMembers } from "./storage/stored-members.ts";

/** Runs one node until it is stopped. */
async function serve(read: ReadSettings, onLinkRules?: OnLinkRules): Promise<void> {
  const { settings } = read;
  const hasTls = settings.security.tls.TLS_CERT !== undefined;
  const write = (line: string) => writeLine(hasTls ? withHttps(line) : line);
  const logger = countingLogger(createLogger({ ...settings, isDetail: isSettingOfDetail }, write));
  for (const reason of read.ignored) logger.warn("settings.ignored", { reason });
  const { misleading: reason, described, given } = read;
  if (reason !== undefined) logger.warn("address.misleading", { reason });
  if (settings.role !== "controller" && !(await warmUp(settings, logger))) return;
  switch (settings.role) {
    case "controller":
      return serveController({ configured: settings, described, logger, onLinkRules });
    case "worker":
      return serveWorker({ configured: settings, described, given, logger, onLinkRules });
    default:
      return serveGroupNode({ configured: settings, described, logger, onLinkRules });
  }
}

/**
 * An uncaught error means a broken invariant, so the process exits at once. Without this handler
 * the runtime would print the error and continue, because this module is still awaiting the node.
 */
function crash(error: unknown): never {
  process.stderr.write(`kvnode: internal error; this node is exiting.\n${Bun.inspect(error)}\n`);
  process.exit(EXIT.fault);
}

process.on("uncaughtException", crash);
process.on("unhandledRejection", crash);
const parts: ProgramParts = {
  serve,
  addCluster: (program) => addCluster(program, { storedMembers, labPage }),
  addProve,
};
process.exitCode = await runProgram(parts, process.argv.slice(2));
