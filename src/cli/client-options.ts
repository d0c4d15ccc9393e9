/** The options shared by all commands that connect to a node. */

import { type Command, InvalidArgumentError, Option } from "commander";
import { formatDuration } from "../base/duration.ts";
import { EXIT_HELP, UsageError } from "../base/exit-code.ts";
import { cleanValue, suspiciousCharacterHint } from "../config/clean-value.ts";
import { NotAllowed, parseTimeout, parseWhole } from "../config/setting.ts";
import type { TlsFlags } from "../diagnosis/advised-commands.ts";
import { addTlsOptions, readTls, readToken } from "./access/credentials.ts";
import { ClientTransport, useTransport } from "./access/transport.ts";
import type { ChoiceOptions } from "./choose-node.ts";
import { NodeClient } from "./node-client.ts";
import { NodeListClient } from "./node-list-client.ts";
import { DEFAULT_NODE, parseNodes, refuseEndpointUrl } from "./node-url.ts";

export interface ClientOptions extends TlsFlags {
  /** At least one URL. Use `clientOf`, which chooses among them. */
  readonly node: readonly string[];
  readonly timeout: number;
  readonly json?: boolean;
}

const WAIT_MS_MAX = 3_600_000;

/** Adds --node, --timeout, --json and the TLS options, plus examples and exit codes in the help. */
export function addClientOptions(
  command: Command,
  examples: readonly string[],
  timeoutMs = 10_000,
  defaultNode = DEFAULT_NODE,
): Command {
  addNodeOptions(command, timeoutMs, defaultNode).option("--json", "print the result as JSON");
  return addExamples(command, examples);
}

/** Adds --node, --timeout and the TLS options. */
export function addNodeOptions(
  command: Command,
  timeoutMs = 10_000,
  defaultNode = DEFAULT_NODE,
): Command {
  command.addOption(nodeOption(defaultNode)).addOption(timeoutOption(timeoutMs));
  return addTlsOptions(command).hook("preAction", () => {
    const options = command.opts<ClientOptions>();
    const [token, tls] = [readToken(process.env), readTls(options, process.env)];
    useTransport(new ClientTransport({ nodes: options.node, token, tls }));
    // Several nodes are checked when one of them is chosen.
    const [node = "", ...others] = options.node;
    return others.length === 0 ? refuseEndpointUrl(node, options.timeout) : undefined;
  });
}

/** Appends the examples and the exit codes to the help. */
export function addExamples(command: Command, examples: readonly string[]): Command {
  return command.addHelpText("after", exampleHelp(examples) + EXIT_HELP);
}

/** Returns a client for --node and --timeout. */
export function clientOf({ node, timeout }: ClientOptions, choice?: ChoiceOptions): NodeClient {
  if (node.length > 1) return new NodeListClient(node, timeout, choice);
  return new NodeClient(node[0] ?? DEFAULT_NODE, timeout);
}

/**
 * Returns a client for a command that acts on one particular node, and refuses to guess it.
 * `purpose` completes "Select the node ...".
 */
export function clientOfOneNode(options: ClientOptions, purpose: string): NodeClient {
  if (options.node.length === 1) return clientOf(options);
  throw new UsageError(
    `Select the node ${purpose} with a single --node URL; ${options.node.length} were given ` +
      `(${options.node.join(", ")}).`,
  );
}

/** The --node option. If it is repeated, the last one wins, so a script can override its own. */
export function nodeOption(defaultNode?: string): Option {
  // Treat an empty value as unset: Compose files and scripts pass unset variables on that way.
  if (process.env.KVNODE_URL?.trim() === "") delete process.env.KVNODE_URL;
  const byDefault = defaultNode === undefined ? undefined : [defaultNode];
  return new Option("--node <url>", "the node to connect to, or several, separated by commas")
    .env("KVNODE_URL")
    .default(byDefault, JSON.stringify(defaultNode))
    .argParser((typed: string) => [...new Set(asOption(parseNodes)(typed))]);
}

/** The --timeout option, which applies to each request. */
export function timeoutOption(byDefaultMs: number): Option {
  return new Option("--timeout <duration>", "how long to wait for each response")
    .argParser(asOption(parseTimeout(1, WAIT_MS_MAX)))
    .default(byDefaultMs, formatDuration(byDefaultMs));
}

/** Parses a duration to milliseconds. A number without a unit means seconds. */
export const parseWait = asOption(parseTimeout(0, WAIT_MS_MAX));

/** Parses an integer from `least` to `most`. */
export function parseCount(least: number, most: number): (text: string) => number {
  return asOption(parseWhole(least, most));
}

/** Adapts a setting's parser for an option, so that both accept and reject the same input. */
export function asOption<T>(parse: (text: string) => T): (typed: string) => T {
  return (typed) => {
    const text = cleanValue(typed);
    try {
      return parse(text);
    } catch (error) {
      if (!(error instanceof NotAllowed)) throw error;
      const { message } = error;
      throw new InvalidArgumentError(
        `${message.charAt(0).toUpperCase()}${message.slice(1)}${suspiciousCharacterHint(text)}.`,
      );
    }
  };
}

/** Formats the Examples section of the help. */
export function exampleHelp(examples: readonly string[]): string {
  return `\nExamples:\n${examples.map((example) => `  ${example}`).join("\n")}\n`;
}
