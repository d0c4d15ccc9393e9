/**
 * Routes this process's file writes and syncs, including SQLite's, through a test's functions. It
 * works only on Linux. Bun compiles the C code, so no compiler is needed.
 */
import { cc, JSCallback, type Pointer } from "bun:ffi";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { own } from "#base/files/drive.ts";

export interface SystemCalls {
  /** Reports a write. The bytes are in the file, but may not be on the disk yet. */
  wrote(handle: number, position: number, length: number): void;
  /** Whether an fsync or fdatasync succeeds. */
  sync(handle: number): boolean;
}

const EIO = 5;
const O_DSYNC = 0o10000;

/** Returns a function that ends the interception, or the reason why it is not possible here. */
export function interceptSystemCalls(calls: SystemCalls): (() => void) | string {
  if (process.platform !== "linux") return `this is ${process.platform}`;
  const { symbols } = cc({
    source: join(import.meta.dir, "system-calls.c"),
    symbols: { intercept: { args: ["ptr", "ptr"], returns: "i32" }, restore: { returns: "void" } },
  });
  const wrote = new JSCallback(
    (handle: number, position: number, length: number) => {
      orReportError(() => calls.wrote(handle, position, length));
    },
    { args: ["i32", "f64", "f64"], returns: "void" },
  );
  const sync = new JSCallback(
    (handle: number) => (orReportError(() => calls.sync(handle)) ? 0 : EIO),
    {
      args: ["i32"],
      returns: "i32",
    },
  );
  const { write } = own;
  const restore = () => {
    symbols.restore();
    own.write = write;
    wrote.close();
    sync.close();
  };
  if (symbols.intercept(wrote.ptr as Pointer, sync.ptr as Pointer) === 0) {
    restore();
    return "the executable makes its system calls in another way";
  }
  // Bun's own writes make no library call that could be intercepted.
  own.write = (handle, bytes, position) => {
    write(handle, bytes, position);
    calls.wrote(handle, position, bytes.length);
    if (waitsForDisk(handle) && !calls.sync(handle)) {
      throw Object.assign(new Error("EIO"), { code: "EIO", syscall: "write" });
    }
  };
  return restore;
}

/** Whether every write to this file waits for the disk. */
function waitsForDisk(handle: number): boolean {
  const flags = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${handle}`, "utf8"))?.[1];
  return (Number.parseInt(flags ?? "0", 8) & O_DSYNC) !== 0;
}

/** An error thrown into native code would end the process silently. */
function orReportError<Answer>(call: () => Answer): Answer | undefined {
  try {
    return call();
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.stack : error}\n`);
    return undefined;
  }
}
