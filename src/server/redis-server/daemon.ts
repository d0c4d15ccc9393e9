/** What service managers expect of Redis: `daemonize`, `pidfile`, `logfile` and `supervised`. */

import { dlopen } from "bun:ffi";
import { spawn } from "node:child_process";
import { appendFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import type { Logger } from "#base/logging/log.ts";
import { CommandEnd, CommandError, EXIT, UsageError } from "#base/process/exit-code.ts";
import { removeIfPresent } from "#base/tolerate.ts";
import { despiteFailingDisk, throwIfBug } from "#core/storage/disk/disk-error.ts";
import { isDiskFull } from "./files/disk.ts";

/** Internal variable. It marks the process that runs in the background. */
export const IN_BACKGROUND = "KVNODE_IN_BACKGROUND";
/** What the background process writes to its standard error once it serves clients. */
export const STARTED = "\0";

/**
 * Starts the daemon. Unlike Redis, it waits until the daemon serves clients, so that a calling
 * script gets the errors and the exit code of a failed start.
 */
export function runInBackground([program = "", ...args]: readonly string[], input?: Buffer) {
  const child = spawn(program, args, {
    // The program name selects Valkey's or Redis's file format. Do not use `redis-server`: that
    // name implies the subcommand, and `args` already contains the subcommand.
    argv0: basename(process.argv0).startsWith("valkey") ? "valkey" : "kvnode",
    detached: true,
    stdio: ["pipe", "ignore", "pipe"],
    env: { ...process.env, [IN_BACKGROUND]: "1" },
  });
  child.stdin.on("error", () => {}).end(input);
  return new Promise<void>((resolve, reject) => {
    child.on("error", reject).on("close", (code) => reject(new CommandEnd(code ?? EXIT.fault)));
    child.stderr.on("data", (bytes: Buffer) => {
      if (!bytes.includes(STARTED)) return void process.stderr.write(bytes);
      child.stderr.destroy();
      child.unref();
      resolve();
    });
  });
}

/** Returns a log writer that reopens the file for each line, so that rotation needs no signal. */
export function openLogFile(path: string): (line: string) => void {
  try {
    appendFileSync(path, "");
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (isDiskFull(error)) {
      throw new CommandError(
        `The logfile ${path} can't be created, because its disk is full or out of inodes ` +
          `(${code}); make room for one file.`,
        EXIT.temporary,
      );
    }
    throw new UsageError(
      `The logfile ${path} can't be written (${code}): check its directory and permissions, or ` +
        'set logfile to "".',
    );
  }
  // As in Redis, a line that can't be written is lost, and the node keeps serving.
  return (line) => despiteFailingDisk(() => appendFileSync(path, `${line}\n`));
}

/** Writes the PID file, and removes it on exit. As in Redis, a failure is only a warning. */
export function writePidFile(path: string, logger: Logger): void {
  const remove = () => despiteFailingDisk(() => removeIfPresent(path));
  try {
    writeFileSync(path, `${process.pid}\n`);
    process.on("exit", remove);
  } catch (error) {
    throwIfBug(error);
    // On a full disk, the file was created but is empty.
    if (isDiskFull(error)) remove();
    const advice = isDiskFull(error) ? "its disk is full" : "check its directory and permissions";
    logger.warn("settings.ignored", { reason: `The pidfile ${path} can't be written: ${advice}.` });
  }
}

const AF_UNIX = 1;
const SOCK_DGRAM = 2;

/** Reports readiness as sd_notify(3) does. It calls libc, because Bun has no Unix datagrams. */
export function notifySystemd(socketPath: string): void {
  const { socket, sendto, close } = dlopen("libc.so.6", {
    socket: { args: ["i32", "i32", "i32"], returns: "i32" },
    sendto: { args: ["i32", "ptr", "usize", "i32", "ptr", "u32"], returns: "i64" },
    close: { args: ["i32"], returns: "i32" },
  }).symbols;
  const name = Buffer.from(socketPath.replace(/^@/, "\0"));
  const address = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), name]);
  const message = Buffer.from("READY=1\n");
  const handle = socket(AF_UNIX, SOCK_DGRAM, 0);
  sendto(handle, message, message.length, 0, address, address.length);
  close(handle);
}
