/** Validates and runs the user's commands for injecting faults. */
import { CommandError, EXIT, UsageError } from "../../base/exit-code.ts";
import { environmentWithProxies } from "../../cli/proxies.ts";
import type { FaultInjector } from "./faults.ts";
import type { TestedNode } from "./tested-nodes.ts";

export type FaultCommands = Readonly<Partial<Record<"kill" | "start" | "freeze" | "thaw", string>>>;

/** Without a limit, a command that prompts for a password would hang, since it has no terminal. */
const COMMAND_MS_MAX = 60_000;

/**
 * Other characters could have a meaning to the shell, and a leading hyphen would look like an
 * option. Names and addresses come from the nodes, so they are not trusted.
 */
const SAFE = /^[A-Za-z0-9_:][A-Za-z0-9._:-]*$/;

/** Returns undefined if no command is given. Throws CommandError if one lacks its counterpart. */
export function commandInjectorOf(commands: FaultCommands): FaultInjector | undefined {
  const faults = (["kill", "freeze"] as const).filter((fault) => {
    const undo = fault === "kill" ? "start" : "thaw";
    const [makes, undoes] = [commands[fault], commands[undo]];
    if ((makes === undefined) !== (undoes === undefined)) {
      throw new UsageError(
        `--${fault} and --${undo} must be used together, so that each fault can be undone.`,
      );
    }
    if (makes !== undefined && !/\{(node|host|port)\}/.test(makes)) {
      throw new UsageError(
        `--${fault} must identify the node. Put {node}, {host} or {port} in the command.`,
      );
    }
    return makes !== undefined;
  });
  if (faults.length === 0) return undefined;
  return {
    faults,
    check: wordsFor,
    act: async (node, deed) => run(fill((commands as Record<string, string>)[deed] ?? "", node)),
  };
}

/** Fills in a command's placeholders. Throws CommandError if a value is not shell-safe. */
export function fill(command: string, node: Pick<TestedNode, "id" | "address">): string {
  const words = wordsFor(node);
  return command.replace(/\{(node|host|port)\}/g, (_, name: keyof typeof words) => words[name]);
}

/** The placeholder values for a node. Throws CommandError if a shell could misinterpret one. */
export function wordsFor({ id, address }: Pick<TestedNode, "id" | "address">) {
  const { hostname, port, protocol } = new URL(address);
  const words = {
    node: id,
    host: hostname.replace(/^\[|\]$/g, ""),
    port: port || (protocol === "https:" ? "443" : "80"),
  };
  const odd = Object.values(words).find((word) => !SAFE.test(word));
  if (odd === undefined) return words;
  throw new UsageError(`${JSON.stringify(odd)} is not safe to use in a shell command.`);
}

/** Resolves if the command succeeds. Ctrl-C does not reach it, since it may be undoing a fault. */
async function run(command: string): Promise<void> {
  const shell = process.platform === "win32" ? ["cmd", "/c"] : ["sh", "-c"];
  const child = Bun.spawn([...shell, command], {
    env: environmentWithProxies(),
    stdio: ["ignore", "ignore", "inherit"],
    detached: true,
    timeout: COMMAND_MS_MAX,
  });
  const code = await child.exited;
  if (code === 0) return;
  throw new CommandError(`This command failed with exit code ${code}: ${command}`, EXIT.no);
}
