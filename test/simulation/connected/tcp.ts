/**
 * A client's TCP connection to a Redis port. The node's machine accepts it and buffers its input
 * even while the process is frozen. As in the real runtime, the process reads the end of the
 * connection one turn after the data before it.
 */

import type { Socket } from "bun";
import type { Clock } from "#base/clock.ts";
import { RETRANSMIT_MS } from "../world/faulty-network.ts";
import type { Port } from "./port.ts";

export interface Path {
  readonly clock: Clock;
  readonly ip: string;
  readonly latencyMs: number;
  isCut(): boolean;
}

type Segment = "open" | Buffer | "end";

export class TcpConnection {
  readonly port: Port;
  /** How far the client's close has come. */
  end: "open" | "sent" | "buffered" | "read" = "open";
  /** Called with each reply, and without one when the node has closed the connection. */
  onReply: (text?: string) => void = () => {};
  readonly #path: Path;
  readonly #socket: Socket<unknown>;
  #unsent: Segment[] = [];
  readonly #unread: Segment[] = [];
  #isClosedByNode = false;
  #hasLostReply = false;

  constructor(port: Port, path: Path) {
    this.port = port;
    this.#path = path;
    const ignored = ["unref", "timeout", "setNoDelay", "setKeepAlive"];
    this.#socket = {
      ...Object.fromEntries(ignored.map((name) => [name, () => {}])),
      remoteAddress: path.ip,
      localAddress: "10.0.1.1",
      write: (bytes: string | Buffer) => {
        this.#reply(bytes.toString());
        return Buffer.byteLength(bytes);
      },
      end: this.#closeAtNode,
      terminate: this.#closeAtNode,
    } as unknown as Socket<unknown>;
    port.process.unanswered.add(this.#died);
    this.#send("open");
  }

  /** Whether some of its commands have not reached the node's machine yet. */
  get hasUnsentData(): boolean {
    return this.#unsent.some((segment) => typeof segment !== "string");
  }

  send(text: string): void {
    this.#send(Buffer.from(text));
  }

  /** Resolves to all replies, or to undefined after a timeout or the end of the connection. */
  ask(commands: string, timeoutMs: number): Promise<string | undefined> {
    const { promise, resolve } = Promise.withResolvers<string | undefined>();
    let replies = "";
    this.onReply = (text) => {
      replies += text;
      if (text === undefined) resolve(undefined);
      else if (replies.endsWith("+PONG\r\n")) resolve(replies);
    };
    this.send(`${commands}PING\r\n`);
    return promise.finally(this.#path.clock.after(timeoutMs, () => resolve(undefined)));
  }

  close(): void {
    this.onReply = () => {};
    this.port.process.unanswered.delete(this.#died);
    this.end = "sent";
    // The data of a connection that was never established is not sent.
    if (this.#unsent[0] === "open") this.#unsent = [];
    else this.#send("end");
  }

  #send(segment: Segment): void {
    if (this.#unsent.push(segment) > 1) return;
    this.#path.clock.after(this.#path.latencyMs, () => this.#transmit(RETRANSMIT_MS));
  }

  #transmit(backoffMs: number): void {
    const { clock, isCut } = this.#path;
    if (this.#unsent.length === 0) return;
    if (isCut()) {
      clock.after(backoffMs, () => this.#transmit(2 * backoffMs));
      return;
    }
    const isReading = this.#unread.length > 0;
    this.#unread.push(...this.#unsent.splice(0));
    if (this.end === "sent") this.end = "buffered";
    if (!isReading) this.port.process.gate.run(this.#read);
  }

  readonly #read = (): void => {
    const { handler, process } = this.port;
    const segment = this.#unread.shift() as Segment;
    if (this.#isClosedByNode) return;
    if (segment === "open") handler.open?.(this.#socket);
    else if (segment !== "end") handler.data?.(this.#socket, segment);
    else {
      this.end = "read";
      handler.end?.(this.#socket);
    }
    if (this.#unread.length > 0) process.clock.endOfTurn(this.#read);
  };

  /** The client times out before a lost reply would be sent again. */
  #reply(text?: string): void {
    const { clock, latencyMs, isCut } = this.#path;
    this.#hasLostReply ||= isCut();
    if (!this.#hasLostReply) clock.after(latencyMs, () => this.onReply(text));
  }

  readonly #closeAtNode = (): void => {
    if (this.#isClosedByNode) return;
    this.#isClosedByNode = true;
    this.#reply();
    this.port.process.clock.endOfTurn(() => this.port.handler.close?.(this.#socket));
  };

  readonly #died = (): void => {
    if (this.port.process.machineUp) this.#reply();
  };
}
