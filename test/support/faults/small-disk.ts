/** A real file system that fills up quickly: a small tmpfs, if mounting is allowed. */
import { mkdtempSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { has } from "../runner/needs.ts";

export interface SmallDisk {
  readonly path: string;
  unmount(): void;
}

/** Whether the tests that mount a disk can run. */
export function canMount(): boolean {
  const probe = mountSmallDisk(64);
  if (typeof probe !== "string") probe.unmount();
  return has("root", typeof probe !== "string");
}

/** Mounts a disk of this size, or returns why it cannot. */
export function mountSmallDisk(kibibytes: number): SmallDisk | string {
  return mount(`size=${kibibytes}k`);
}

/** Mounts an empty, read-only disk, or returns why it cannot. */
export function mountReadOnly(): SmallDisk | string {
  return mount("size=64k,ro");
}

function mount(options: string): SmallDisk | string {
  const path = mkdtempSync(join(tmpdir(), "kvnode-disk-"));
  const refusal = complaintOf(["mount", "-t", "tmpfs", "-o", options, "tmpfs", path]);
  if (refusal !== undefined) {
    rmdirSync(path);
    return refusal;
  }
  const unmount = () => {
    complaintOf(["umount", "--lazy", path]);
    rmdirSync(path);
  };
  return { path, unmount };
}

function complaintOf(command: string[]): string | undefined {
  try {
    const { exitCode, stderr } = Bun.spawnSync(command);
    return exitCode === 0 ? undefined : stderr.toString().trim();
  } catch (error) {
    return String(error);
  }
}
