/**
 * Both sides of the identity check, which asks who is listening at an IP address that may be
 * outdated. The check comes first on a connection, so that an unrelated server never gets a
 * `hello`, a heartbeat or a forwarded request.
 */

import type { Socket } from "node:net";
import { unlessAborted } from "#base/clock.ts";
import { tryParse } from "#base/encoding/json-text.ts";
import { isSamePlace, withoutHttps } from "#base/endpoints/loopback.ts";
import { DialError, dialAt, type Origin } from "#base/net/dial.ts";
import { HttpConnection } from "#base/net/http-connection.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { HANDSHAKE_STEP_MS, startWatchdog } from "#base/work/watchdog.ts";
import { IDENTIFY_HEADER, PEER_PATH } from "#core/contracts/interfaces/forward-port.ts";

/** The timeout of the identity request. Callers usually time out sooner, by closing the socket. */
const ANSWER_MS_MAX = 10_000;

export interface Identity {
  /** The address that the node advertises. */
  readonly address: string;
  /** The ID of its group or partitioned cluster, once it has one. */
  readonly groupId: string | undefined;
  /** A random ID of the node's process. A controller has none. */
  readonly instance: string | undefined;
}

/** What a process knows once it has loaded its data. */
export interface IdentitySource {
  readonly instance?: string;
  groupId(): string | undefined;
  /** Returns the ID of the process with which this node last had a link at this address. */
  instanceAt?(address: string): string | undefined;
}

/**
 * Who answers at the address where a certain process is expected. `same` is that process.
 * `namesake` is a different process that advertises the dialed address. A node of another group is
 * always a `stranger`.
 */
export type Occupant = "same" | "namesake" | "stranger" | "nobody";

export class PeerIdentity {
  source: IdentitySource | undefined;
  readonly #address: () => string;

  constructor(address: () => string) {
    this.#address = address;
  }

  get own(): Identity {
    const { source } = this;
    return { address: this.#address(), groupId: source?.groupId(), instance: source?.instance };
  }

  /**
   * Whether the socket leads to the node at `address`. Node names and secrets can't decide this,
   * because deployments made from the same template share them.
   */
  readonly recognizes = async (address: string, socket: Socket): Promise<boolean> => {
    const peer = await identityOf(address, socket);
    return (
      (peer.instance !== undefined && peer.instance === this.source?.instanceAt?.(address)) ||
      (peer.groupId !== undefined && peer.groupId === this.source?.groupId()) ||
      isSamePlace(peer.address, withoutHttps(address))
    );
  };

  /** Asks who is at the other end of the socket. Rejects if the peer does not answer. */
  async occupantOf(address: string, instance: string, socket: Socket): Promise<Occupant> {
    const peer = await identityOf(address, socket);
    const groupId = this.source?.groupId();
    if (groupId && peer.groupId && peer.groupId !== groupId) return "stranger";
    if (peer.instance === instance) return "same";
    return isSamePlace(peer.address, withoutHttps(address)) ? "namesake" : "stranger";
  }

  /** Like `occupantOf`, on a new connection to `ip` that is closed afterward. Never rejects. */
  async occupantAt(address: string, { ip, instance }: Origin): Promise<Occupant> {
    const timeout = new AbortController();
    const { signal } = timeout;
    const clock = systemClock.longWork.sharedClock;
    const timer = startWatchdog(clock, HANDSHAKE_STEP_MS, () => timeout.abort());
    let socket: Socket | undefined;
    try {
      socket = await dialAt(address, ip, signal, timer.restart);
      return await unlessAborted(signal, this.occupantOf(address, instance, socket));
    } catch (error) {
      return error instanceof DialError ? "stranger" : "nobody";
    } finally {
      timer.cancel();
      socket?.destroy();
    }
  }
}

async function identityOf(address: string, socket: Socket): Promise<Identity> {
  const connection = new HttpConnection(socket, address);
  const request = { method: "GET", path: PEER_PATH, headers: { [IDENTIFY_HEADER]: "1" } };
  const exchange = await connection.exchange(request, ANSWER_MS_MAX);
  if (exchange.kind !== "answer") throw new Error(`${address} did not say who it is`);
  const answer: Partial<Identity> = (exchange.status === 200 && tryParse(exchange.body)) || {};
  connection.release();
  const { groupId, instance } = answer;
  return { address: withoutHttps(String(answer.address)), groupId, instance };
}
