/** Faults by commands that a person has named: how they are read, and how they are run. */
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { environmentWithProxies } from "../../cli/proxies.ts";
import type { Hand } from "./faults.ts";
import type { TestedNode } from "./tested-nodes.ts";

export type FaultCommands = Readonly<Partial<Record<"kill" | "start" | "freeze" | "thaw", string>>>;

/** A command that asks for a password would wait for ever: it has no terminal. */
const COMMAND_MS_MAX = 60_000;

/**
 * Anything else could mean something to a shell, and what begins with a hyphen to a program. Names
 * and addresses come from the nodes, not from whoever types the command.
 */
const SAFE = /^[A-Za-z0-9_:][A-Za-z0-9._:-]*$/;

/** Undefined without any command; throws CommandError where one lacks its counterpart. */
export function handOf(commands: FaultCommands): Hand | undefined {
  const faults = (["kill", "freeze"] as const).filter((fault) => {
    const undo = fault === "kill" ? "start" : "thaw";
    const [makes, mends] = [commands[fault], commands[undo]];
    if ((makes === undefined) !== (mends === undefined)) {
      throw new CommandError(
        `--${fault} and --${undo} belong together: what is broken has to be mended.`,
        EXIT.usage,
      );
    }
    if (makes !== undefined && !/\{(node|host|port)\}/.test(makes)) {
      throw new CommandError(
        `--${fault} does not say which node: write {node}, {host} or {port} where it is to stand.`,
        EXIT.usage,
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

/** The command for this node; throws CommandError where its name can't stand in one. */
export function fill(command: string, node: Pick<TestedNode, "id" | "address">): string {
  const words = wordsFor(node);
  return command.replace(/\{(node|host|port)\}/g, (_, name: keyof typeof words) => words[name]);
}

/** What stands for a node in a command; throws CommandError where a shell could misread it. */
export function wordsFor({ id, address }: Pick<TestedNode, "id" | "address">) {
  const { hostname, port, protocol } = new URL(address);
  const words = {
    node: id,
    host: hostname.replace(/^\[|\]$/g, ""),
    port: port || (protocol === "https:" ? "443" : "80"),
  };
  const odd = Object.values(words).find((word) => !SAFE.test(word));
  if (odd === undefined) return words;
  throw new CommandError(`${JSON.stringify(odd)} can't safely stand in a command.`, EXIT.usage);
}

/** Resolves when it has ended well. Ctrl-C is not for it: it may be mending something. */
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
  throw new CommandError(`This command has failed (exit code ${code}): ${command}`, EXIT.no);
}
