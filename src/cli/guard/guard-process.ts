/** The guard process: it starts commands for kvnode, and ends them even if kvnode cannot. */
import { PortableLauncher } from "./launcher.ts";
import { becomeSubreaper, setProcessName, surviveParent } from "./libc.ts";
import { LinuxLauncher } from "./linux-launcher.ts";
import { clockOriginMs, GRACE_MS, GUARD_NAME, type Order, type Report } from "./messages.ts";
import { Supervisor } from "./supervisor.ts";

/** Signals that may be sent to the whole job, and must not end or suspend the guard. */
const SURVIVED = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2"] as const;
const JOB_CONTROL = ["SIGTSTP", "SIGTTIN", "SIGTTOU"] as const;

/** Follows the parent's orders until the parent ends or kills this process. */
export async function runGuard(): Promise<void> {
  const signals = process.platform === "win32" ? ["SIGINT"] : [...SURVIVED, ...JOB_CONTROL];
  for (const signal of signals) process.on(signal, () => {});
  const libc = becomeSubreaper();
  if (libc !== undefined) {
    surviveParent(libc);
    setProcessName(libc, GUARD_NAME);
  }
  const launcher = libc === undefined ? new PortableLauncher() : new LinuxLauncher(libc);
  // The callback receives the error if the parent has gone.
  const report = (message: Report) => void process.send?.(message, () => {});
  const supervisor = new Supervisor(launcher, report);
  process.on("message", (order) => supervisor.obey(order as Order));
  const orphaned = new Promise((resolve) => process.once("disconnect", resolve));
  report({ type: "ready", clockOriginMs: clockOriginMs() });
  await orphaned;
  const nowMs = performance.now();
  await supervisor.stop({ termAtMs: nowMs, killAtMs: nowMs + GRACE_MS });
  // A normal exit would reset the modes of a terminal that the shell is using again.
  process.kill(process.pid, "SIGKILL");
}
