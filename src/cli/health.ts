/** `kvnode health`: a health check for containers, so that the image does not need curl. */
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
import { refuseEndpointUrl } from "./node-url.ts";
import { printJson, printLine } from "./output.ts";

interface HealthOptions extends TlsFlags {
  readonly node?: string;
  readonly ready?: boolean;
  readonly timeout: number;
  readonly json?: boolean;
}

/** Registers the command. */
export function addHealth(program: Command): void {
  const command = program
    .command("health")
    .summary("check whether a node is alive or ready")
    .description(
      "Checks whether a node is alive or, with --ready, whether it can serve requests. " +
        "Without --node, it checks the local node given by the PORT and HOST environment " +
        "variables, as in a container, and uses TLS if TLS_CERT is set.",
    )
    .addOption(nodeOption())
    .option("--ready", "check readiness: a leader has enough followers, or a follower is synced")
    .addOption(timeoutOption(2_000))
    .option("--json", "print the result as JSON")
    .addHelpText(
      "after",
      `${exampleHelp([
        "kvnode health",
        "kvnode health --ready --node http://127.0.0.1:5003",
      ])}\nExit codes: 0 healthy, 1 unhealthy or unreachable, 2 invalid usage.\n`,
    )
    .action(health);
  addTlsOptions(command);
}

async function health(options: HealthOptions): Promise<void> {
  const node = options.node ?? ownNode(process.env);
  const tls = (options.node === undefined ? ownTls : readTls)(options, process.env);
  // Nodes need no token for this, but a proxy in front of a remote node might.
  const token = options.node === undefined ? undefined : readToken(process.env);
  useTransport(new ClientTransport({ node, token, tls }));
  const client = new NodeClient(node, options.timeout);
  const path = options.ready ? "/ready" : "/health";
  try {
    await refuseEndpointUrl(node, options.timeout);
    const { ok, body, text } = await client.request({ path });
    if (options.json) printLine(text.trim());
    if (!ok) {
      const reason = body.reason ?? body.message ?? "no reason given";
      throw new CommandError(
        `${node} is not ${options.ready ? "ready" : "healthy"}: ${reason}`,
        EXIT.no,
      );
    }
    const loading = body.loading === true ? " and is loading its data" : "";
    if (!options.json) printLine(`${node} is ${options.ready ? "ready" : "healthy"}${loading}`);
  } catch (error) {
    // An unreachable node is unhealthy too. Docker expects exit code 1 for that and reserves 2.
    if (!(error instanceof CommandError)) throw error;
    if (options.json && error.exitCode !== EXIT.no) printJson({ error: "unreachable" });
    throw new CommandError(error.message, EXIT.no);
  }
}

/** Derives the local node's URL from its own settings. Empty variables count as unset. */
function ownNode({ HOST, PORT, TLS_CERT }: NodeJS.ProcessEnv): string {
  const env = { ...(HOST?.trim() ? { HOST } : {}), ...(PORT?.trim() ? { PORT } : {}) };
  const { address } = readSettings({ env }).settings;
  return TLS_CERT?.trim() ? withHttps(address) : address;
}

/**
 * Verification is relaxed: the certificate need not list 127.0.0.1, and a single node may have no
 * CA configured. No secret is sent. If a client certificate is required, the node's own is used.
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
