/** `kvnode health`: a health check for containers, so that the image does not need curl. */

import { type Command, Option } from "commander";
import { withHttps } from "#base/endpoints/loopback.ts";
import { CommandEnd, CommandError, EXIT } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { readSettings } from "#server/config/read-settings.ts";
import type { TlsFlags } from "#server/diagnosis/note.ts";
import { addTlsOptions, firstGiven, readPair, readTls, readToken } from "../access/credentials.ts";
import { printJson, printLine, printNote } from "../io/output.ts";
import { awaitSpare } from "../member/spare.ts";
import { asFailure } from "../nodes/errors.ts";
import { NodeClient } from "../nodes/node-client.ts";
import { pollUntil } from "../nodes/retry.ts";
import { ClientTransport, useTransport } from "../nodes/transport.ts";
import {
  clientOfOneNode,
  exampleHelp,
  nodeOption,
  refuseEndpointUrl,
  timeoutOption,
  useFlagsInAdvice,
  waitOption,
} from "../options/client-options.ts";

interface HealthOptions extends TlsFlags {
  readonly node?: readonly string[];
  readonly ready?: boolean;
  readonly spare?: boolean;
  /** In ms. */
  readonly wait: number;
  readonly timeout: number;
  readonly json?: boolean;
}

export function addHealth(program: Command): void {
  const examples = [
    kvnode("health"),
    kvnode("health --ready --node http://127.0.0.1:5003"),
    kvnode("health --spare --wait 5m"),
  ];
  const exitCodes =
    "\nExit codes: 0 healthy or spare, 1 unhealthy, needed or unreachable, 2 invalid usage.\n";
  const spare = new Option(
    "--spare",
    "check that the group keeps its write and election quorums without this node; this " +
      "reserves nothing, so stop one node at a time",
  );
  const command = program
    .command("health")
    .summary("check whether a node is alive, ready or safe to stop")
    .description(
      "Checks whether a node is alive or, with --ready, whether it can serve requests. " +
        "Without --node, it checks the local node given by the PORT and HOST environment " +
        "variables, as in a container, and uses TLS if TLS_CERT is set. With several " +
        "nodes, it checks each one and succeeds only if all do.",
    )
    .addOption(nodeOption())
    .option("--ready", "check readiness: a leader has enough followers, or a follower is synced")
    .addOption(spare.conflicts("ready"))
    .addOption(waitOption("how long to wait for the check to succeed", "0s"))
    .addOption(timeoutOption(2_000))
    .option("--json", "print the result as JSON")
    .addHelpText("after", exampleHelp(examples) + exitCodes)
    .action(health);
  addTlsOptions(command);
}

async function health(options: HealthOptions): Promise<void> {
  const nodes = options.node ?? [ownNode(process.env)];
  const tls = (options.node === undefined ? ownTls : readTls)(options, process.env);
  // A node requires a token only for --spare, but a proxy in front of --node may always do so.
  const token = options.spare || options.node ? readToken(process.env) : undefined;
  useTransport(new ClientTransport({ nodes, token, confinesToken: true, tls }));
  if (options.spare) return reportSpare(nodes, options);
  const checkAll = () => Promise.all(nodes.map((node) => checkNode(node, options)));
  const findings = await pollUntil(options.wait, checkAll, (all) => all.every(({ ok }) => ok));
  for (const { url, ok, sentence, json } of findings) {
    if (!options.json) {
      if (ok) printLine(sentence);
    } else if (nodes.length === 1) printLine(json);
    else printJson({ url, ...JSON.parse(json) });
  }
  const failed = findings.filter(({ ok }) => !ok);
  for (const { sentence } of failed) printNote(`kvnode: ${sentence}`);
  // An unreachable node is unhealthy too. Docker expects exit code 1 for that and reserves 2.
  if (failed.length > 0) throw new CommandEnd(EXIT.no);
}

async function reportSpare(node: readonly string[], options: HealthOptions): Promise<void> {
  useFlagsInAdvice({ ...options, node });
  const client = clientOfOneNode({ ...options, node }, "to check with --spare");
  const { url } = client;
  const { spare, reason } = await awaitSpare(client, options.wait);
  if (options.json) printJson({ url, spare, reason });
  if (!spare) throw new CommandError(`${url} can't be spared: ${reason}.`);
  if (!options.json) printLine(`${url} can be spared: ${reason}.`);
}

/** Asks one node for its health or readiness. The result's `json` is what --json prints. */
async function checkNode(url: string, { ready, timeout }: HealthOptions) {
  const state = ready ? "ready" : "healthy";
  try {
    await refuseEndpointUrl(url, timeout);
    const path = ready ? "/ready" : "/health";
    const { ok, body, text } = await new NodeClient(url, timeout).request({ path });
    const sentence = ok
      ? `${url} is ${state}${body.loading === true ? " and is loading its data" : ""}`
      : `${url} is not ${state}: ${body.reason ?? body.message ?? "no reason given"}`;
    return { url, ok, sentence, json: text.trim() };
  } catch (error) {
    return { url, ok: false, sentence: asFailure(error).message, json: '{"error":"unreachable"}' };
  }
}

/** Derives the local node's URL from its own settings. Empty variables count as unset. */
function ownNode({ HOST, PORT, TLS_CERT }: NodeJS.ProcessEnv): string {
  const env = { ...(HOST?.trim() ? { HOST } : {}), ...(PORT?.trim() ? { PORT } : {}) };
  const { address } = readSettings({ env }).settings;
  return TLS_CERT?.trim() ? withHttps(address) : address;
}

/**
 * Returns the TLS options for checking the local node. Verification is relaxed, because the
 * certificate need not list 127.0.0.1, and a single node may have no CA configured. To keep that
 * safe, a token is sent only to the local node. If a client certificate is required, the node's own
 * certificate is used.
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
