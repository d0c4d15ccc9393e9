/** On Linux the guard is a subreaper: whatever a command starts remains its descendant. */
import type { Launcher, Started } from "./launcher.ts";
import type { Libc } from "./libc.ts";
import type { Launch } from "./messages.ts";
import { posixSpawn } from "./posix-spawn.ts";
import { listProcesses, type ProcessEntry, treesOf } from "./process-tree.ts";

const WNOHANG = 1;

export class LinuxLauncher implements Launcher {
  readonly #libc: Libc;
  /** At a terminal, the process group of the shell's job. */
  readonly #jobGroup: number;
  readonly #onExit = new Map<number, (code: number) => void>();

  constructor(libc: Libc) {
    this.#libc = libc;
    this.#jobGroup = libc.getpgid(0);
    process.on("SIGCHLD", () => this.#reap());
  }

  start(launch: Launch): Started {
    const { hasTerminal } = launch.inherited;
    // The command inherits the job's group, so it can read the terminal and gets Ctrl-C and Ctrl-Z.
    if (hasTerminal) this.#libc.setpgid(0, this.#jobGroup);
    const pid = posixSpawn(this.#libc, launch);
    // The guard leaves that group to survive a SIGKILL or SIGSTOP for it. Leaving the session is
    // final, but better: the kernel then sees correctly whether a shell still controls the job.
    if (hasTerminal && launch.isLast) this.#libc.setsid();
    else if (hasTerminal) this.#libc.setpgid(0, 0);
    return { pid, exited: new Promise((resolve) => this.#onExit.set(pid, resolve)) };
  }

  processes(): readonly ProcessEntry[] {
    return treesOf(listProcesses(), ({ parent }) => parent === process.pid);
  }

  /** Unlike a scan of /proc, this cannot miss a process that forks and exits meanwhile. */
  isEmpty(): boolean {
    return !this.#reap();
  }

  /** Collects the children that have exited; returns whether others are left. */
  #reap(): boolean {
    const result = Int32Array.of(0);
    for (;;) {
      const pid = this.#libc.waitpid(-1, result, WNOHANG);
      if (pid <= 0) return pid === 0;
      const [status = 0] = result;
      const signal = status & 0x7f;
      this.#onExit.get(pid)?.(signal === 0 ? (status >> 8) & 0xff : 128 + signal);
      this.#onExit.delete(pid);
    }
  }
}
