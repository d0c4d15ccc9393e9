/** The options that every command shares which talks to a node. */
import { type Command, InvalidArgumentError, Option } from "commander";
import { formatDuration } from "../base/duration.ts";
import { EXIT_HELP } from "../base/exit-code.ts";
import { cleanValue, suspiciousCharacterHint } from "../config/clean-value.ts";
import { NotAllowed, parseTimeout, parseWhole } from "../config/setting.ts";
import { addTlsOptions, readTls, readToken, type TlsFlags } from "./access/credentials.ts";
import { ClientTransport, useTransport } from "./access/transport.ts";
import { NodeClient } from "./node-client.ts";
import { DEFAULT_NODE, parseNode, refuseCallAsNode } from "./node-url.ts";

export interface ClientOptions extends TlsFlags {
  readonly node: string;
  readonly timeout: number;
  readonly json?: boolean;
}

const WAIT_MS_MAX = 3_600_000;

/** Adds --node, --timeout and --json, the examples and the meaning of the exit codes. */
export function addClientOptions(
  command: Command,
  examples: readonly string[],
  timeoutMs = 10_000,
  defaultNode = DEFAULT_NODE,
): Command {
  addNodeOptions(command, timeoutMs, defaultNode).option("--json", "print JSON for programs");
  return addExamples(command, examples);
}

/** Adds --node, --timeout and the options of TLS. */
export function addNodeOptions(
  command: Command,
  timeoutMs = 10_000,
  defaultNode = DEFAULT_NODE,
): Command {
  command.addOption(nodeOption().default(defaultNode)).addOption(timeoutOption(timeoutMs));
  return addTlsOptions(command).hook("preAction", () => {
    const options = command.opts<ClientOptions>();
    const [token, tls] = [readToken(process.env), readTls(options, process.env)];
    useTransport(new ClientTransport({ node: options.node, token, tls }));
    return refuseCallAsNode(options.node, options.timeout);
  });
}

/** Adds the examples and the meaning of the exit codes to the help. */
export function addExamples(command: Command, examples: readonly string[]): Command {
  return command.addHelpText("after", exampleHelp(examples) + EXIT_HELP);
}

/** A client as the options say. */
export function clientOf(options: ClientOptions): NodeClient {
  return new NodeClient(options.node, options.timeout);
}

/** Which node a command asks. */
export function nodeOption(): Option {
  // An empty one, as compose files and scripts hand on what nobody has set, is as good as none.
  if (process.env.KVNODE_URL?.trim() === "") delete process.env.KVNODE_URL;
  return new Option("--node <url>", "the node to ask")
    .env("KVNODE_URL")
    .argParser(asOption(parseNode));
}

/** How long a command waits for each answer. */
export function timeoutOption(byDefaultMs: number): Option {
  return new Option("--timeout <duration>", "how long to wait for an answer")
    .argParser(asOption(parseTimeout(1, WAIT_MS_MAX)))
    .default(byDefaultMs, formatDuration(byDefaultMs));
}

/** A time to wait in ms; a bare number is seconds. */
export const parseWait = asOption(parseTimeout(0, WAIT_MS_MAX));

/** A whole number from `least` to `most`. */
export function parseCount(least: number, most: number): (text: string) => number {
  return asOption(parseWhole(least, most));
}

/** The reader of an option by that of a setting: both understand the same, and refuse alike. */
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

/** The help's paragraph of examples. */
export function exampleHelp(examples: readonly string[]): string {
  return `\nExamples:\n${examples.map((example) => `  ${example}`).join("\n")}\n`;
}
