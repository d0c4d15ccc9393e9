/** A command whose descendants are hard to end, for tests of `lock` and `watch --exec`. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { listProcesses } from "#tools/cli/guard/process-tree.ts";
import { waitUntil } from "../runner/wait-until.ts";

/** A child, an orphan and an orphan in its own session; the script then runs its arguments. */
const SCRIPT = `
sleep 60 & echo $! >> pids.new
(sleep 60 & echo $! >> pids.new)
(setsid sh -c "$DAEMON_SETUP"'
  echo $$ >> pids.new; mv pids.new pids; exec sleep 60' &) 2>/dev/null
until [ -e pids ]; do sleep 0.02; done
echo $$ $PPID > command.new; mv command.new command
"$@"
`;

export interface Family {
  /** The parent of the command. */
  readonly guard: number;
  /** The processes of the family that still run. */
  running(): number[];
}

/** Writes `family.sh` into the directory. With `ignoresTerm`, one member ignores SIGTERM. */
export function writeFamily(directory: string, { ignoresTerm = false } = {}): void {
  const setup = ignoresTerm ? `DAEMON_SETUP='trap "" TERM'` : "DAEMON_SETUP=";
  writeFileSync(join(directory, "family.sh"), setup + SCRIPT);
}

/** Resolves when `family.sh` has started all its processes in the directory. */
export async function startedFamily(directory: string): Promise<Family> {
  await waitUntil(() => existsSync(join(directory, "command")), { what: "the command to run" });
  const numbersIn = (file: string) =>
    readFileSync(join(directory, file), "utf8").trim().split(/\s+/).map(Number);
  const [command = 0, guard = 0] = numbersIn("command");
  const members = new Set([command, ...numbersIn("pids")]);
  return {
    guard,
    running: () => listProcesses().flatMap(({ pid }) => (members.has(pid) ? [pid] : [])),
  };
}

/** Resolves when no member of the family runs. */
export async function untilEnded(family: Family): Promise<void> {
  await waitUntil(() => family.running().length === 0, { what: "all processes to end" });
}
