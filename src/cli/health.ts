/** `kvnode health`: one bit, for container health checks (an image needs no curl). */
import type { Command } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { withHttps } from "../base/loopback.ts";
import { readSettings } from "../config/read-settings.ts";
import {
  addTlsOptions,
  firstGiven,
  readPair,
  readTls,
  readToken,
  type TlsFlags,
} from "./access/credentials.ts";
import { ClientTransport, useTransport } from "./access/transport.ts";
import { exampleHelp, nodeOption, timeoutOption } from "./client-options.ts";
import { NodeClient } from "./node-client.ts";
import { refuseCallAsNode } from "./node-url.ts";
import { printJson, printLine } from "./output.ts";

interface HealthOptions extends TlsFlags {
  readonly node?: string;
  readonly ready?: boolean;
  readonly timeout: number;
  readonly json?: boolean;
}

/** Adds the command to the program. */
export function addHealth(program: Command): void {
  const command = program
    .command("health")
    .summary("is a node alive, and is it ready?")
    .description(
      "Asks a node whether it is alive, or with --ready whether it is fit to serve. Without " +
        "--node it asks the node on this machine whose PORT (and HOST) the environment names, as " +
        "in a container, and over TLS where it has TLS_CERT.",
    )
    .addOption(nodeOption())
    .option("--ready", "fit to serve: a leader with enough followers, a follower that is synced")
    .addOption(timeoutOption(2_000))
    .option("--json", "print JSON for programs")
    .addHelpText(
      "after",
      `${exampleHelp([
        "kvnode health",
        "kvnode health --ready --node http://127.0.0.1:5003",
      ])}\nExit codes: 0 yes, 1 no or no answer, 2 wrong usage.\n`,
    )
    .action(health);
  addTlsOptions(command);
}

async function health(options: HealthOptions): Promise<void> {
  const node = options.node ?? ownNode(process.env);
  const tls = (options.node === undefined ? ownTls : readTls)(options, process.env);
  // Nodes want no token for this, but a proxy before a named one may.
  const token = options.node === undefined ? undefined : readToken(process.env);
  useTransport(new ClientTransport({ node, token, tls }));
  const client = new NodeClient(node, options.timeout);
  const path = options.ready ? "/ready" : "/health";
  try {
    await refuseCallAsNode(node, options.timeout);
    const { ok, body, text } = await client.request({ path });
    if (options.json) printLine(text.trim());
    if (!ok) {
      const reason = body.reason ?? body.message ?? "it does not say why";
      throw new CommandError(
        `${node} is not ${options.ready ? "ready" : "healthy"}: ${reason}`,
        EXIT.no,
      );
    }
    if (!options.json) printLine(`${node} is ${options.ready ? "ready" : "healthy"}`);
  } catch (error) {
    // For a health check no answer is an answer: docker takes 1 for unhealthy and reserves 2.
    if (!(error instanceof CommandError)) throw error;
    if (options.json && error.exitCode !== EXIT.no) printJson({ error: "unreachable" });
    throw new CommandError(error.message, EXIT.no);
  }
}

/** Understands what the node itself was started with; an empty text is as good as none here. */
function ownNode({ HOST, PORT, TLS_CERT }: NodeJS.ProcessEnv): string {
  const env = { ...(HOST?.trim() ? { HOST } : {}), ...(PORT?.trim() ? { PORT } : {}) };
  const { address } = readSettings({ env }).settings;
  return TLS_CERT?.trim() ? withHttps(address) : address;
}

/**
 * A node's certificate need not name 127.0.0.1, and a node alone has no authority to check it by.
 * Nothing secret goes this way. Where clients need a certificate, the node's own is shown.
 */
function ownTls(flags: TlsFlags, env: NodeJS.ProcessEnv): BunFetchRequestInitTLS {
  const { TLS_CERT, TLS_KEY, TLS_CLIENT_CA } = env;
  const given = readTls(flags, env);
  const own = TLS_CLIENT_CA && given.cert === undefined ? firstGiven({ TLS_CERT }) : undefined;
  return {
    ...given,
    ...(own && readPair(own, firstGiven({ TLS_KEY }))),
    rejectUnauthorized: given.ca !== undefined,
    checkServerIdentity: () => undefined,
  };
}
