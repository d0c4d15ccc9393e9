/**
 * Manages the listeners on one port. The runtime can't change a listener's certificate, and closing
 * a listener resets the connections that are being established. So a new listener shares the port
 * and gets all new connections, and the old one stops once its connections have drained.
 */

import { attempt } from "../attempt.ts";
import { hostAndPort } from "../endpoints/loopback.ts";
import { Owner } from "../scheduling/owner.ts";
import { systemClock } from "../scheduling/system-clock.ts";
import { sharePort, steerPort } from "./shared-port.ts";

interface Listener {
  readonly port: number | undefined;
  stop(closeConnections?: boolean): void | Promise<void>;
}

export class Listeners<L extends Listener> {
  readonly port: number;
  /** The listeners that may still have connections. */
  readonly all = new Set<L>();
  /** The listeners that still accept, in the kernel's order; see `steerPort`. */
  readonly #listening: L[] = [];
  readonly #clock = new Owner(systemClock);
  #newest: L;

  constructor(first: L) {
    this.port = first.port ?? 0;
    this.#newest = this.#add(first);
  }

  get newest(): L {
    return this.#newest;
  }

  /**
   * Replaces the listener with one from `open`. If the system lets both share the port, the old one
   * stays for `drainMs`. Otherwise it stops first.
   */
  replace(open: (shared: boolean) => L, drainMs: number): void {
    if (this.#clock.hasEnded) return;
    const old = this.#newest;
    const shared = sharePort(this.port);
    if (!shared) this.#retire(old);
    this.#newest = this.#add(open(shared));
    if (!shared) return;
    this.#clock.after(this.#steer() ? drainMs : 0, () => this.#retire(old));
  }

  /**
   * Adds a listener for one address of the port, which then gets that address's connections.
   * Returns undefined if the system can't share the port. Do not combine it with `replace`.
   */
  addBeside(open: () => L): L | undefined {
    const listener = sharePort(this.port) ? attempt(open) : undefined;
    if (listener !== undefined) this.all.add(listener);
    return listener;
  }

  /** Resolves when all listeners have stopped. */
  async stop(closeConnections = false): Promise<void> {
    this.#clock.end();
    await Promise.all([...this.all].map((listener) => listener.stop(closeConnections)));
  }

  #add(listener: L): L {
    this.all.add(listener);
    this.#listening.push(listener);
    return listener;
  }

  #steer(): boolean {
    return steerPort(this.port, this.#listening.indexOf(this.#newest));
  }

  #retire(old: L): void {
    const index = this.#listening.indexOf(old);
    if (index < 0) return;
    this.#listening.copyWithin(index, -1).pop();
    void Promise.resolve(old.stop()).then(() => this.all.delete(old));
    if (this.#listening.length > 0) this.#steer();
  }
}

/**
 * The names of the settings that chose a host and a port, as the user knows them, for error
 * messages.
 */
type PortSettings = Readonly<Record<"host" | "port", string>>;

/** The port is in use or can't be bound. The message says what to do. */
export class PortError extends Error {
  constructor(place: { host: string; port: number; setBy: PortSettings }, cause: unknown) {
    const { host, port, setBy } = place;
    const code = (cause as { code?: string } | null)?.code;
    super(
      code === "EADDRINUSE"
        ? `port ${port} is in use by another process; stop it or choose another ${setBy.port}.`
        : `can't listen on ${hostAndPort(host, port)} (${code ?? String(cause)}); check ` +
            `${setBy.host} and ${setBy.port}.`,
      { cause },
    );
    this.name = "PortError";
  }
}
