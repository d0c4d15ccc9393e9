/** Dials another node and exchanges `hello`, which every kind of link starts with. */
import type { HelloMessage, PeerMessage } from "../contracts/protocol/messages.ts";
import type { Builds } from "./builds.ts";
import type { CloseCause, Link, Network } from "./network.ts";
import type { LinkRefusals } from "./refusals.ts";

/** The messages that follow the handshake. */
export type LinkTraffic = Exclude<PeerMessage, { type: "hello" | "refuse" }>;

export interface DialEvents {
  /** Called after each step of the handshake, the last time just before `greeted`. */
  readonly advanced: () => void;
  /** Called once, when the peer's `hello` has arrived. */
  greeted(peer: HelloMessage, helloBytes: number): void;
  message(message: LinkTraffic): void;
  /** Called when the peer has sent or read another part of a large message. */
  transferring?(readBytes?: number): void;
  /** `refusal` is set if the peer has turned the link down, and says why. */
  closed(reason: string, refusal: string | undefined, cause?: CloseCause): void;
}

export interface DialParts {
  readonly network: Network;
  readonly hello: HelloMessage;
  readonly refusals?: LinkRefusals;
  /** Closes the link if the peer is too old. Only a check that changes nothing may omit it. */
  readonly builds?: Builds;
}

/** Makes one attempt to connect. No event is called from within this call. */
export function dialLink(
  address: string,
  { network, hello, refusals, builds }: DialParts,
  events: DialEvents,
): Link {
  let helloBytes = 0;
  let isGreeted = false;
  let refusal: string | undefined;
  function greet(peer: HelloMessage): void {
    const rejection = builds?.rejectionOf(peer);
    if (rejection === undefined) {
      isGreeted = true;
      events.advanced();
      events.greeted(peer, helloBytes);
    } else {
      builds?.rejected(address, peer, rejection);
      link.close(rejection);
    }
  }
  const link = network.connect(address, {
    advanced: events.advanced,
    opened(opened) {
      events.advanced();
      helloBytes = opened.send(hello);
    },
    message(message) {
      if (message.type === "refuse") {
        refusal = message.reason;
        refusals?.note(address, refusal);
        link.close(`refused: ${refusal}`);
      } else if (message.type === "hello" && !isGreeted) {
        greet(message);
      } else if (message.type !== "hello" && isGreeted) {
        events.message(message);
      } else {
        link.close(`unexpected ${message.type}`);
      }
    },
    transferring: (readBytes) => events.transferring?.(readBytes),
    refused: (reason) => refusals?.note(address, reason),
    closed: (reason, cause) => events.closed(reason, refusal, cause),
  });
  return link;
}
