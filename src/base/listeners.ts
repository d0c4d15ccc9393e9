/**
 * The listeners of one port. The runtime can't give one another certificate, and to close it resets
 * the connections that are on their way in. So a new one joins it and gets all new connections, and
 * the old one ends when its own have had time to finish.
 */
import { sharePort, steerPort } from "./shared-port.ts";

interface Listener {
  readonly port: number | undefined;
  stop(closeConnections?: boolean): void | Promise<void>;
}

export class Listeners<L extends Listener> {
  readonly port: number;
  /** Those that may still have connections. */
  readonly all = new Set<L>();
  /** Those that listen, in the system's order: see `steerPort`. */
  readonly #listening: L[] = [];
  #newest: L;
  #stopped = false;

  constructor(first: L) {
    this.port = first.port ?? 0;
    this.#newest = this.#add(first);
  }

  get newest(): L {
    return this.#newest;
  }

  /** `open` listens on this port, beside the others if `shared`. The old one ends in `drainMs`. */
  replace(open: (shared: boolean) => L, drainMs: number): void {
    if (this.#stopped) return;
    const old = this.#newest;
    const shared = sharePort(this.port);
    if (!shared) this.#retire(old);
    this.#newest = this.#add(open(shared));
    if (!shared) return;
    setTimeout(() => this.#retire(old), this.#steer() ? drainMs : 0).unref();
  }

  /** Resolves when all have ended. */
  async stop(closeConnections = false): Promise<void> {
    this.#stopped = true;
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
    if (this.#stopped || index < 0) return;
    this.#listening.copyWithin(index, -1).pop();
    void Promise.resolve(old.stop()).then(() => this.all.delete(old));
    if (this.#listening.length > 0) this.#steer();
  }
}

/** That port is taken, or this machine does not let us: `message` says what to do. */
export class PortError extends Error {
  constructor(place: { host: string; port: number; setting: string }, cause: unknown) {
    const { host, port, setting } = place;
    const code = (cause as { code?: string } | null)?.code;
    super(
      code === "EADDRINUSE"
        ? `port ${port} is taken by another process; stop it or choose another ${setting}.`
        : `can't listen on ${host}:${port} (${code ?? String(cause)}); check HOST and ${setting}.`,
      { cause },
    );
    this.name = "PortError";
  }
}
