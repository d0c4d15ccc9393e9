/** Runs the command of `kvnode watch --exec`, and ends it when the watcher ends. */

import { codeOfSignal, stopSignals } from "../../base/stop-signals.ts";
import { pause } from "../../client/time.ts";
import { Guard } from "../guard/guard.ts";
import { readInherited } from "../guard/inherited.ts";
import { GRACE_MS } from "../guard/messages.ts";
import { listenFor, raise, SignalRelay } from "../guard/signal-relay.ts";
import { printNote, showKey } from "../output.ts";
import { SHELL } from "../process.ts";
import type { Change } from "./changes.ts";

export class ExecCommand implements AsyncDisposable {
  readonly #command: string;
  readonly #guard: Guard;
  readonly #relay: SignalRelay;
  #running: Promise<unknown> = Promise.resolve();
  #exiting: Promise<never> | undefined;

  constructor(command: string) {
    const inherited = readInherited();
    this.#command = command;
    this.#guard = new Guard(inherited);
    this.#relay = new SignalRelay(this.#guard, inherited);
    listenFor(stopSignals(), inherited, (signal) => {
      const passed = this.#relay.pass(signal);
      this.#exiting ??= passed.then(() => this.#exit(signal));
    });
  }

  /** Runs the command for one change, and waits until it exits. */
  async run({ event, text }: Change): Promise<void> {
    const { key = "", version = "" } = JSON.parse(text) as { key?: string; version?: string };
    // An environment variable cannot hold a NUL byte. Such a key is still on standard input.
    const name = key.includes("\0") ? undefined : key;
    const variables = { KVNODE_EVENT: event, KVNODE_KEY: name, KVNODE_VERSION: version };
    await this.#guard.ready();
    if (this.#exiting !== undefined) return this.#exiting;
    const options = { variables, input: `${text}\n`, isLast: false };
    const running = this.#guard.run([...SHELL, this.#command], options);
    this.#running = running.catch(() => {});
    const code = await running;
    if (code === 0 || this.#exiting !== undefined) return;
    printNote(`The command exited with code ${code} for ${event} ${showKey(key)}.`);
  }

  /** Ends what the commands have left in the background. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#guard.close();
  }

  /** Gives the command time to handle the signal, and then ends the watcher by that signal. */
  async #exit(signal: NodeJS.Signals): Promise<never> {
    const hasExited = await Promise.race([this.#running.then(() => true), pause(GRACE_MS)]);
    if (hasExited !== true) await this.#guard.stop({ graceMs: 0 });
    await this.#guard.close();
    raise(signal);
    process.exit(codeOfSignal(signal));
  }
}
