/** A Redis connection that returns raw replies. Strings have one character per byte (Latin-1). */
import { connect, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";

/** A list of arguments, or a string of space-separated arguments. */
export type Line = string | readonly string[];

export const OK = "+OK\r\n";

export function bulk(word: string): string {
  return `$${word.length}\r\n${word}\r\n`;
}

export function encode(line: Line): string {
  const words = typeof line === "string" ? line.split(" ") : line;
  return `*${words.length}\r\n${words.map(bulk).join("")}`;
}

export function times<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index));
}

export class Wire implements Disposable {
  readonly socket: Socket;
  #text = "";
  #closed = false;
  #wake = () => {};

  /** Connects to a port, or to the path of a Unix socket. */
  constructor(to: number | string, tls?: ConnectionOptions, host = "127.0.0.1") {
    const place = typeof to === "string" ? { path: to } : { host, port: to, noDelay: true };
    this.socket = tls ? connectTls({ ...place, ...tls }) : connect(place);
    this.socket.on("data", (bytes: Buffer) => {
      this.#text += bytes.toString("latin1");
      this.#wake();
    });
    // An error closes the socket, which readers then detect.
    this.socket.on("error", () => {});
    this.socket.on("close", () => {
      this.#closed = true;
      this.#wake();
    });
  }

  /** Resolves when the OS has accepted all of the data. */
  send(text: string): Promise<unknown> {
    return new Promise((resolve) => this.socket.write(Buffer.from(text, "latin1"), resolve));
  }

  ask(line: Line): Promise<string> {
    void this.send(encode(line));
    return this.reply();
  }

  async oneByOne(lines: readonly Line[]): Promise<string[]> {
    const replies = [];
    for (const line of lines) replies.push(await this.ask(line));
    return replies;
  }

  async pipelined(lines: readonly Line[]): Promise<string[]> {
    void this.send(lines.map(encode).join(""));
    const replies = [];
    for (const _ of lines) replies.push(await this.reply());
    return replies;
  }

  /** Returns the next reply, or an empty string if the connection has closed. */
  async reply(): Promise<string> {
    await this.#until(() => this.#text.includes("\r\n"));
    let reply = this.#take(this.#text.indexOf("\r\n") + 2);
    const [kind = "", count] = [reply[0], Number(reply.slice(1))];
    if (/[$=]/.test(kind) && count >= 0) {
      await this.#until(() => this.#text.length >= count + 2);
      return reply + this.#take(count + 2);
    }
    const items = { "*": count, "~": count, ">": count, "%": 2 * count }[kind] ?? 0;
    for (let item = 0; item < items; item++) reply += await this.reply();
    return reply;
  }

  /** Returns everything received until the other end closes. */
  async rest(): Promise<string> {
    await this.#until(() => false);
    return this.#take(this.#text.length);
  }

  [Symbol.dispose](): void {
    this.socket.destroy();
  }

  #take(length: number): string {
    const taken = this.#text.slice(0, length);
    this.#text = this.#text.slice(length);
    return taken;
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds() && !this.#closed) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}

/** Sends the commands one by one on a new connection, and closes it. */
export async function ask(to: number | string, ...lines: Line[]): Promise<string[]> {
  using wire = new Wire(to);
  return await wire.oneByOne(lines);
}
