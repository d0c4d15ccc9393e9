/** Sends the events that move Sentinel clients to another master; see DESIGN.md. */

import { type Channels, SWITCH_MASTER } from "../pubsub/channels.ts";
import { chooserOf, type Endpoint, textOf } from "./endpoint.ts";

/** Whom this node names, and the other followers that name themselves. */
interface Named {
  readonly masters: readonly Endpoint[];
  readonly selfNamed: readonly Endpoint[];
}

export class Announcer {
  /** Whether any client has asked for the master. */
  wasAsked = false;
  /**
   * Whether this node has, since the last announcement, told a client that it is the master because
   * there was no leader.
   */
  stoodIn = false;
  readonly #name: string;
  readonly #channels: Pick<Channels, "announce">;
  #announced: Named = { masters: [], selfNamed: [] };

  constructor(name: string, channels: Pick<Channels, "announce">) {
    this.#name = name;
    this.#channels = channels;
  }

  /** Tells each subscriber whose master has changed since the last call. */
  announce(named: Named, own: Endpoint): void {
    const { masters, selfNamed } = named;
    const earlier = this.#announced;
    this.#announced = named;
    const { stoodIn } = this;
    this.stoodIn = false;
    const gone = without(earlier.selfNamed, selfNamed);
    const changes = [...without(earlier.masters, masters), ...without(masters, earlier.masters)];
    if (changes.length + gone.length === 0 && !stoodIn) return;
    const [before, now] = [chooserOf(earlier.masters), chooserOf(masters)];
    const left = (ip: string) => {
      const former = [before(ip) ?? [], stoodIn ? own : [], gone].flat();
      return without(former, [now(ip) as Endpoint])[0];
    };
    this.#channels.announce(SWITCH_MASTER, (ip) => {
      const from = left(ip);
      return from && `${this.#name} ${textOf(from)} ${textOf(now(ip) as Endpoint)}`;
    });
    this.announceDown(left);
  }

  /**
   * Announces `+sdown`, which node-redis needs. It ignores `+switch-master`, and would otherwise
   * reconnect to the node that has just closed its connection.
   */
  announceDown(downFor: (ip: string) => Endpoint | undefined): void {
    if (!this.wasAsked) return;
    this.#channels.announce("+sdown", (ip) => {
      const down = downFor(ip);
      return down && `master ${this.#name} ${textOf(down)}`;
    });
  }
}

function without(endpoints: readonly Endpoint[], others: readonly Endpoint[]): Endpoint[] {
  const excluded = new Set(others.map(textOf));
  return endpoints.filter((one) => !excluded.has(textOf(one)));
}
