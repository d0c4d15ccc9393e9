/** What an operator does to a directory, with the programs that operators use. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { redisFilesIn, runShell } from "../../../support/processes/beside-files.ts";

export const RDB = "dump.rdb";
export const AOF = "appendonlydir";
export type Name = typeof RDB | typeof AOF;

const MARKER = /\*1\r\n\$\d+\r\nkvnode .*\r\n$/;

/** Each copies `name` from a backup into the working directory. The name may be a period. */
export const RESTORES = {
  cp: (backup, name) => `cp -R ${backup}/${name} .`,
  "cp -p": (backup, name) => `cp -Rp ${backup}/${name} .`,
  tar: (backup, name) => `tar -C ${backup} -c ${name} | tar -x`,
  mv: (backup, name) => `cp -R ${backup}/${name} new && rm -rf ${name} && mv new ${name}`,
} satisfies Record<string, (backup: string, name: string) => string>;

export function holds(directory: string, name: Name): boolean {
  return existsSync(join(directory, name));
}

/** A running node may remove its block file after `cp` has listed it. The copy must work too. */
export function copyVolume(directory: string, copy: string): void {
  try {
    runShell(`LC_ALL=C ${RESTORES["cp -p"](directory, ".")}`, copy);
  } catch (error) {
    const { stderr } = error as { stderr: Buffer };
    if (!/^cp: .*kvnode\.snapshot-\d+.*No such file.*\n$/.test(String(stderr))) throw error;
  }
}

export function replaceVolume(directory: string, backup: string): void {
  runShell(`rm -rf ./* && ${RESTORES.cp(backup, ".")}`, directory);
}

/** The bytes that Redis would read in each format, without the marker. */
export function contentsOf(directory: string) {
  const files = redisFilesIn(directory);
  const manifest = files[`${AOF}/appendonly.aof.manifest`];
  const listed = [...(manifest ?? "").matchAll(/^file (\S+)/gm)];
  const all = manifest && manifest + listed.map(([, name]) => files[`${AOF}/${name}`]).join("");
  return { [RDB]: files[RDB], [AOF]: all?.replace(MARKER, ""), hasMarker: MARKER.test(all ?? "") };
}
