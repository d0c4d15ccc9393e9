/**
 * The bugs that the simulator can inject, to show that it would detect them. The active bug is
 * chosen when a program is started or bundled: `--define KVNODE_SHORTCUT='"no-fence"'`. By default
 * none is active, and release builds do not contain their code (scripts/program.ts).
 */

/**
 * The table in src/playground/simulation/injected-bugs.ts adds a key for each bug to this
 * interface.
 */
// biome-ignore lint/suspicious/noEmptyInterface: only an interface can be extended from elsewhere
export interface InjectedBugs {}

export type InjectedBug = keyof InjectedBugs;

declare const KVNODE_SHORTCUT: InjectedBug | undefined;

/** The active bug. Undefined except in the simulator and the playground. */
export let INJECTED_BUG: InjectedBug | undefined =
  typeof KVNODE_SHORTCUT === "undefined" ? undefined : KVNODE_SHORTCUT;

/** Switches the bug of all simulated nodes. Nothing that a real node imports may call this. */
export function injectBug(bug: InjectedBug | undefined): void {
  INJECTED_BUG = bug;
}
