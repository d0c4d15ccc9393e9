/** `kvnode lock`: runs a command while nobody else runs one under the same lock. */
import { hostname } from "node:os";
import type { Command } from "commander";
import { CommandEnd, CommandError, EXIT } from "../base/exit-code.ts";
import { AnyNode } from "./any-node.ts";
import { addNodeOptions, type ClientOptions, clientOf, exampleHelp } from "./client-options.ts";
import { ChildCommand, codeOfSignal, passedSignals } from "./lock/child-command.ts";
import type { HeldLock } from "./lock/held-lock.ts";
import { takeLock } from "./lock/take-lock.ts";
import { goOnUnheard, printNote, showKey } from "./output.ts";
import { pause } from "./pause.ts";
import { environmentWithProxies } from "./proxies.ts";
import { durationOption } from "./terms.ts";

interface LockOptions extends ClientOptions {
  /** In ms. */
  readonly ttl: number;
  /** In ms; false: not at all; absent: for as long as it takes. */
  readonly wait?: number | false;
}

const TTL_MS = 30_000;
/** With less a slow moment of the nodes would lose it. */
const TTL_MS_LEAST = 1_000;

const EXIT_CODES = `
Exit codes:
  the command's own; 128 and the signal's number where a signal has ended it. Else
  1   the lock did not become free in time, so the command did not run
  2   wrong usage, or there is no such command
  3   the node can't be reached, so the command did not run
  4   the lock was lost while the command ran, or nobody knows whether it was taken
  70  a fault in kvnode itself
`;

/** Adds the command to the program. */
export function addLock(program: Command): void {
  const command = program
    .command("lock")
    .summary("run a command while nobody else runs one under the same lock")
    .description(
      "Waits for the lock, runs the command and gives the lock back. The lock is the key NAME; " +
        "it is renewed while the command runs, and free again --ttl after its holder has died. " +
        "When it is lost, the command is told to end (SIGTERM), and killed when time is over. " +
        "KVNODE_LOCK_TOKEN tells the command the lock's version, such as 1.42, as a fencing " +
        "token: later holders have a higher one, number by number.",
    )
    .argument("<name>", "the lock: a key of its own")
    .argument("<command...>", "the command and its arguments, behind --")
    .addOption(
      durationOption(
        "--ttl <duration>",
        "how long the lock outlives its holder",
        TTL_MS_LEAST,
      ).default(TTL_MS, "30s"),
    )
    .addOption(
      durationOption("--wait <duration>", "how long to wait for it; without it, until it is free"),
    )
    .option("--no-wait", "give up at once where somebody else has it")
    .action(lock);
  addNodeOptions(command).addHelpText(
    "after",
    exampleHelp([
      "kvnode lock backup -- ./backup.sh --full",
      "kvnode lock deploy --wait 10s -- make deploy",
      "kvnode lock nightly --no-wait -- sh -c 'report | mail -s Report ada'",
    ]) + EXIT_CODES,
  );
}

async function lock(name: string, words: readonly string[], options: LockOptions): Promise<void> {
  const [program = ""] = words;
  if (Bun.which(program) === null) {
    throw new CommandError(`There is no command ${showKey(program)}.`, EXIT.usage);
  }
  // Without a reader of its remarks it still has a lock to give back.
  goOnUnheard();
  const stopped = new AbortController();
  let child: ChildCommand | undefined;
  const hear = (signal: NodeJS.Signals) => {
    if (child === undefined) stopped.abort(signal);
    else child.pass(signal);
  };
  for (const signal of passedSignals()) process.on(signal, hear);
  const held = await waitFor(name, options, stopped.signal);
  if (held !== undefined && !stopped.signal.aborted) {
    child = await start(words, held);
    throw new CommandEnd(await runHeld(child, held, name));
  }
  await held?.release();
  throw new CommandEnd(codeOfSignal(stopped.signal.reason));
}

async function waitFor(
  name: string,
  options: LockOptions,
  signal: AbortSignal,
): Promise<HeldLock | undefined> {
  const { ttl: ttlMs, wait = Number.POSITIVE_INFINITY, timeout: patienceMs } = options;
  const nodes = new AnyNode(clientOf(options));
  const holder = `${hostname()} (process ${process.pid})`;
  const waitMs = wait === false ? 0 : wait;
  // The node that was named may end before the command.
  await nodes.learn();
  const onTaken = (other: string) => {
    if (waitMs > 0) printNote(`Waiting for the lock ${showKey(name)}, held by ${other}.`);
  };
  return takeLock({ nodes, name, ttlMs, patienceMs, holder }, { waitMs, signal, onTaken });
}

async function start(words: readonly string[], held: HeldLock): Promise<ChildCommand> {
  try {
    const env = { ...environmentWithProxies(), KVNODE_LOCK_TOKEN: held.version };
    return new ChildCommand(words, env);
  } catch (error) {
    await held.release();
    const { message } = error as Error;
    throw new CommandError(`${showKey(words[0] ?? "")} can't be started: ${message}.`, EXIT.usage);
  }
}

/** The command's exit code, or that of a lost lock. */
async function runHeld(child: ChildCommand, held: HeldLock, name: string): Promise<number> {
  const lock = `The lock ${showKey(name)}`;
  const ended = new AbortController();
  const kept = held.keep(ended.signal).then(async (reason) => {
    if (reason === undefined) return true;
    printNote(`kvnode: ${lock} is lost (${reason}), so the command is ended.`);
    child.send("SIGTERM");
    await pause(held.leftMs, ended.signal);
    child.send("SIGKILL");
    return false;
  });
  const code = await child.ended;
  ended.abort();
  if (!(await kept)) return EXIT.indeterminate;
  const released = await held.release();
  if (released === undefined) {
    printNote(`${lock} stays taken until its time is over: no node answers, or takes the token.`);
  }
  if (released !== false) return code;
  printNote(`kvnode: ${lock} was lost before the command ended: somebody else may have had it.`);
  return EXIT.indeterminate;
}
