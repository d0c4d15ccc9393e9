/** Encodes a message once for each protocol in which subscribers receive it. */
import { bulkBytes, type Protocol } from "../resp/reply.ts";
import { Frame, type Mailbox } from "./mailbox.ts";

/** Shard channels are a second set of names, which no pattern matches. */
export type ChannelKind = "channel" | "shard";
export type Kind = ChannelKind | "pattern";
export const KINDS = ["channel", "shard", "pattern"] as const;

/** The letter that starts the commands and replies of each kind, as in SSUBSCRIBE or pmessage. */
export const LETTERS = { channel: "", shard: "s", pattern: "p" } as const;

/** A larger message is a frame of its own, so that it is not copied for each matching pattern. */
const INLINE_BYTES_MAX = 1_024;

export function frameOf(bytes: string): Frame {
  return new Frame(Buffer.from(bytes, "latin1"), true);
}

export class Envelope {
  readonly #channel: string;
  readonly #message: string;
  readonly #kind: ChannelKind;
  #body: Frame | undefined;
  #pattern: string | undefined;
  /** The encoded start of the message for the subscribers of `#pattern`, by protocol. */
  #heads: Partial<Record<Protocol, Frame>> = {};

  constructor(channel: string, message: string, kind: ChannelKind = "channel") {
    this.#kind = kind;
    this.#channel = channel;
    this.#message = message;
  }

  /** `pattern` is undefined for a subscriber of the channel itself. */
  deliver(mailbox: Mailbox, protocol: Protocol, pattern: string | undefined): void {
    if (pattern !== this.#pattern) {
      this.#pattern = pattern;
      this.#heads = {};
    }
    this.#heads[protocol] ??= this.#head(protocol, pattern);
    mailbox.push(this.#heads[protocol]);
    if (this.#body !== undefined) mailbox.push(this.#body);
  }

  #head(protocol: Protocol, pattern: string | undefined): Frame {
    const kind =
      pattern === undefined
        ? `3\r\n${bulkBytes(`${LETTERS[this.#kind]}message`)}`
        : `4\r\n$8\r\npmessage\r\n${bulkBytes(pattern)}`;
    const head = `${protocol === 3 ? ">" : "*"}${kind}${bulkBytes(this.#channel)}`;
    if (this.#message.length <= INLINE_BYTES_MAX) return frameOf(head + bulkBytes(this.#message));
    this.#body ??= frameOf(bulkBytes(this.#message));
    return frameOf(head);
  }
}
