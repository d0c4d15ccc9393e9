/** Builds the commands that messages suggest, with the TLS flags of the running command. */
import { shellWord } from "../base/words.ts";

/** The values are file paths. */
export interface TlsFlags {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

/** The node that a command goes to, and the TLS flags of the running command. */
export interface Target extends TlsFlags {
  readonly node: string;
}

/** A `kvnode promote` command. */
export function promoteCommand(target: Target, force: boolean): string {
  return ["kvnode promote", ...flagsOf(target), ...(force ? ["--force-unclean"] : [])].join(" ");
}

/** A `kvnode quorum` command. */
export function quorumCommand(target: Target, quorum: number, force: boolean): string {
  return [`kvnode quorum ${quorum}`, ...flagsOf(target), ...(force ? ["--force"] : [])].join(" ");
}

/** A `kvnode member add` command. */
export function memberAddCommand(target: Target, url: string): string {
  return [`kvnode member add ${shellWord(url)}`, ...flagsOf(target)].join(" ");
}

/** A `kvnode member remove` command. */
export function memberRemoveCommand(target: Target, url: string): string {
  return [`kvnode member remove ${shellWord(url)}`, ...flagsOf(target)].join(" ");
}

function flagsOf(target: Target): string[] {
  return (["node", "ca", "cert", "key"] as const).flatMap((name) => {
    const value = target[name];
    return value ? [`--${name}`, shellWord(value)] : [];
  });
}
