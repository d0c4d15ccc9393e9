/** A fake follower: a real leader connects to it, and it sends whatever the fuzzer chooses. */
import { createServer, type Server, type Socket } from "node:net";
import { listenLocally } from "../support/stand-ins/local-server.ts";
import { RawLink } from "./raw-link.ts";
import { openingAnswer } from "./web-socket-bytes.ts";

/** The leader's reconnect backoff is at most 2 s. */
const CONNECT_TIMEOUT_MS = 10_000;

export class HostileFollower {
  /** Where it listens, once it does. */
  port = 0;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #waiting: RawLink | undefined;
  #dialled: (link: RawLink) => void = () => {};

  constructor() {
    this.#server = createServer((socket) => this.#accept(socket));
  }

  async listen(): Promise<void> {
    this.port = await listenLocally(this.#server);
  }

  stop(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  /** Drops the unused link, which makes the leader reconnect. */
  rest(): void {
    this.#waiting?.drop();
    this.#waiting = undefined;
  }

  /** The next link that the leader opens, before anything is sent on it. */
  async nextLink(): Promise<RawLink> {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (waiting !== undefined && !waiting.closed) return waiting;
    return await new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#dialled = () => {};
        reject(new Error(`the leader has not connected for ${CONNECT_TIMEOUT_MS} ms`));
      }, CONNECT_TIMEOUT_MS);
      this.#dialled = (link) => {
        clearTimeout(timer);
        this.#dialled = () => {};
        this.#waiting = undefined;
        resolve(link);
      };
    });
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on("close", () => this.#sockets.delete(socket));
    const link = new RawLink(socket, { client: false });
    socket.on("data", (data: Buffer) => link.parser.push(data));
    link.onHead = (head) => {
      socket.write(openingAnswer(head));
      this.#waiting = link;
      this.#dialled(link);
    };
  }
}
