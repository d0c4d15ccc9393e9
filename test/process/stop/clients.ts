/** The kinds of clients that a node may have when it is asked to stop. None of them ever leaves. */
import { connect, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { portOf } from "../../redis/nodes.ts";
import { encode, type Line, times, Wire } from "../../redis/wire.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

/** Opens connections to one node, and closes them when it is disposed of. */
export class Clients implements Disposable {
  readonly #node: GroupNode;
  readonly #tls: ConnectionOptions | undefined;
  readonly #sockets: Socket[] = [];

  constructor(node: GroupNode, ca: string) {
    this.#node = node;
    this.#tls = node.url.startsWith("https") ? { ca } : undefined;
  }

  /** Runs commands that must succeed, and keeps the connection open. */
  async redis(...lines: Line[]): Promise<Wire> {
    const wire = new Wire(portOf(this.#node), this.#tls);
    this.#sockets.push(wire.socket);
    for (const reply of await wire.oneByOne(["PING", ...lines])) {
      if (/^(-|$)/.test(reply)) throw new Error(`${lines.join(", ")} got: ${reply}`);
    }
    return wire;
  }

  /** Sends commands without waiting for their replies. */
  async start(...lines: Line[]): Promise<void> {
    (await this.raw("REDIS_PORT", lines.map(encode).join(""))).resume();
  }

  /** Sends this text, and reads nothing. It never closes its side of the connection. */
  async raw(port: "PORT" | "REDIS_PORT", text: string, { isPlain = false } = {}): Promise<Socket> {
    const place = { host: "127.0.0.1", port: Number(this.#node.env[port]), allowHalfOpen: true };
    const tls = isPlain ? undefined : this.#tls;
    const socket = tls ? connectTls({ ...place, ...tls }) : connect(place);
    this.#sockets.push(socket.on("error", () => {}).pause());
    await new Promise((resolve) => socket.write(text, "latin1", resolve));
    return socket;
  }

  /** Sends a request and reads nothing. */
  unread(call: string, body = ""): Promise<Socket> {
    const head = `${call} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n`;
    return this.raw("PORT", head + body);
  }

  /** Sends the request on several connections, so that the work lasts, and reads the responses. */
  async http(call: string, count = 4, body = ""): Promise<void> {
    for (const socket of await Promise.all(times(count, () => this.unread(call, body)))) {
      socket.resume();
    }
  }

  /** Sends a request that accepts lines of progress, and returns the first line of its response. */
  async firstLine(call: string): Promise<Record<string, unknown>> {
    const head = `${call} HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: application/x-ndjson\r\n\r\n`;
    const socket = await this.raw("PORT", head);
    let text = "";
    socket.on("data", (bytes) => (text += bytes)).resume();
    const line = await waitUntil(() => /^\{.*\}$/m.exec(text), { what: call, intervalMs: 2 });
    return JSON.parse(line[0]);
  }

  /** A node reads its connections in turn, so it has the earlier requests once it answers this. */
  async untilReceived(): Promise<void> {
    await this.firstLine("GET /health");
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

export type Kinds = Readonly<Record<string, (clients: Clients) => Promise<unknown>>>;

const tracks = (options: string) => (clients: Clients) =>
  clients.redis("HELLO 3", `CLIENT TRACKING ${options}`, "GET a");

const TLS_RECORD_START = "\x16\x03\x01\x02\x00\x01";

export const WAITING_AT_REDIS: Kinds = {
  "an idle Redis client": (it) => it.redis(),
  tracking: tracks("ON"),
  "tracking with OPTIN": tracks("ON OPTIN"),
  "tracking with OPTOUT": tracks("ON OPTOUT"),
  "tracking with NOLOOP": tracks("ON NOLOOP"),
  "tracking with BCAST": tracks("ON BCAST PREFIX a"),
  async "tracking with REDIRECT"(it) {
    const target = await it.redis();
    const id = Number((await target.ask("CLIENT ID")).slice(1));
    await target.ask("SUBSCRIBE __redis__:invalidate");
    await it.redis(`CLIENT TRACKING ON REDIRECT ${id}`, "GET a");
  },
  SUBSCRIBE: (it) => it.redis("SUBSCRIBE news"),
  SSUBSCRIBE: (it) => it.redis("SSUBSCRIBE news"),
  notifications: (it) => it.redis("CONFIG SET notify-keyspace-events Ex", "PSUBSCRIBE __keyevent*"),
  MONITOR: (it) => it.redis("MONITOR").then(({ socket }) => socket.pause()),
  "WATCH and MULTI": (it) => it.redis("WATCH a", "MULTI", "SET a 1"),
  "a key with a TTL": (it) => it.redis("SET expiring 1 EX 600"),
  BLPOP: (it) => it.start("BLPOP queue 0"),
  "BLMOVE with a timeout": (it) => it.start("BLMOVE {q}a {q}b LEFT LEFT 600"),
  BZPOPMIN: (it) => it.start("BZPOPMIN scores 0"),
  XREAD: (it) => it.start("XREAD BLOCK 0 STREAMS events $"),
  XREADGROUP: (it) =>
    it.start("XGROUP CREATE jobs g $ MKSTREAM", "XREADGROUP GROUP g c BLOCK 0 STREAMS jobs >"),
  WAIT: (it) => it.start("SET waited 1", "WAIT 9 0"),
  "half a command": (it) => it.raw("REDIS_PORT", "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$900000\r\nx"),
  "unread replies": (it) => it.raw("REDIS_PORT", encode("GET large").repeat(20)),
  "a silent Redis connection": (it) => it.raw("REDIS_PORT", "", { isPlain: true }),
  "half a TLS handshake with Redis": (it) =>
    it.raw("REDIS_PORT", TLS_RECORD_START, { isPlain: true }),
};

/** These need no keys, so they suit a controller too. */
export const WAITING_AT_ANY_PORT: Kinds = {
  "an idle HTTP client": (it) => it.unread("GET /health"),
  "half a header": (it) => it.raw("PORT", "GET /status HTTP/1.1\r\nHo"),
  "a silent HTTP connection": (it) => it.raw("PORT", "", { isPlain: true }),
  "half a TLS handshake with HTTP": (it) => it.raw("PORT", TLS_RECORD_START, { isPlain: true }),
};

function halfBody(call: string) {
  const head = `${call} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 900000\r\n\r\n`;
  return (clients: Clients) => clients.raw("PORT", `${head}{"value":"`);
}

export const WAITING_AT_HTTP: Kinds = {
  ...WAITING_AT_ANY_PORT,
  "half a body": halfBody("PUT /kv/half"),
  "a watch": (it) => it.http("GET /watch?prefix=a", 1),
  "an unread watch": (it) => it.unread("GET /watch"),
  "a long poll": (it) => it.http("GET /kv/absent?wait=10m", 1),
  "a read of a future version": (it) => it.http("GET /kv/a?atleast=999999999.1", 1),
  "a followed digest": (it) => it.firstLine("GET /digest?follow=true"),
  "an unread dump": (it) => it.unread("GET /dump"),
  "an unread backup": (it) => it.unread("GET /backup"),
};

export const AT_CONTROLLER: Kinds = {
  ...WAITING_AT_ANY_PORT,
  "half a heartbeat": halfBody("POST /heartbeat"),
  "an overview": (it) => it.http("GET /overview"),
  "a proxied request": (it) => it.http("GET /via/w1/status"),
};

/** Requests that depend on other nodes. */
export const FORWARDED: Kinds = {
  "a Redis write": (it) => it.start("SET forwarded 1"),
  "a publication": (it) => it.start("PUBLISH news 1", "PUBSUB NUMSUB news"),
  "an HTTP write": (it) => it.http("PUT /kv/forwarded", 1, '{"value":1}'),
  "a linearizable read": (it) => it.http("GET /kv/a?level=linearizable", 1),
  "an overview": (it) => it.http("GET /overview", 1),
  "a proxied request": (it) => it.http("GET /via/leader/status", 1),
  "a proxied watch": (it) => it.http("GET /via/leader/watch", 1),
  "a change of members": (it) => it.http("DELETE /members/nobody", 1),
  "a change of the quorum": (it) => it.http("PATCH /config", 1, '{"writeQuorum":1}'),
};

export const IN_A_DIGEST: Kinds = {
  /** Doubles the data until a digest reports that most of its work is still to do. */
  async "a digest"(it) {
    for (let count = 16; count <= 512; count *= 2) {
      await it.redis(...times(count, (at) => `COPY large copy${at}`));
      if (Number((await it.firstLine("GET /digest")).percent) < 60) return;
    }
    throw new Error("No digest was slow enough to interrupt.");
  },
};

export const SCRIPT_MS = 200;

const RESTORED = JSON.stringify({
  do: times(500, (at) => ({ put: `{restored}${at}`, value: at })),
});

export const LONG_WORK: Kinds = {
  digests: (it) => it.http("GET /digest", 8),
  dumps: (it) => it.http("GET /dump"),
  listings: (it) => it.http("GET /kv?match=*nothing*"),
  usage: (it) => it.http("GET /usage"),
  backups: (it) => it.http("GET /backup"),
  KEYS: (it) => it.start(...times(100, () => "KEYS *nothing*")),
  "the batches of a restore": (it) => it.http("POST /batch", 4, RESTORED),
  "a prefix delete": (it) => it.http("DELETE /kv?prefix=%7B1", 1),
  FLUSHALL: (it) => it.start("FLUSHALL"),
  "endless scripts": (it) => it.start(...times(100, () => ["EVAL", "while true do end", "0"])),
};
