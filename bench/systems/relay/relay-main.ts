/**
 * A relay process: `relay-main.ts ROLE CLIENT_PORT PEER_PORT QUORUM PEER_PORT…`. The role is `RESP`
 * or `HTTP` for the leader, or `follower`, whose only peer is the leader. It neither parses nor
 * stores requests. It only counts their bytes, and gets their shape before each load.
 */
import { Relay } from "./relay.ts";
import type { Shape } from "./start.ts";

const hostname = "127.0.0.1";
const [role, ...numbers] = process.argv.slice(2);
const [port = 0, peerPort = 0, quorum = 0, ...peers] = numbers.map(Number);
const leads = role !== "follower";
let shape: Shape = { requestBytes: 0, entryBytes: 0, reads: false, reply: "" };

/** The leader replicates writes and answers reads. A follower forwards both to the leader. */
function handle(bytes: number, respond: () => void): void {
  if (leads && shape.reads) respond();
  else relay.write(bytes, respond);
}

/** A socket's `data` is the number of bytes that it has received. */
function listen(port: number, data: (socket: Bun.Socket<number>, bytes: Buffer) => void): void {
  const open = (socket: Bun.Socket<number>) => void socket.setNoDelay(true);
  Bun.listen({ hostname, port, data: 0, socket: { open, data } });
}

listen(peerPort, (socket, { length }) => {
  socket.data += length;
  const received = Float64Array.of(socket.data);
  if (leads) handle(length, () => socket.write(received));
  else socket.write(received);
});
const relay = await Relay.connect(hostname, peers, quorum);

if (role === "HTTP") {
  const answer = JSON.stringify({ key: "key-00000001", version: "1.100000", acks: quorum });
  const json = { headers: new Headers({ "content-type": "application/json" }) };
  Bun.serve({
    hostname,
    port,
    development: false,
    async fetch(request) {
      await request.text();
      await new Promise<void>((confirmed) => relay.write(shape.entryBytes, confirmed));
      return new Response(answer, json);
    },
  });
} else {
  listen(port, (socket, { length }) => {
    socket.data += length;
    if (socket.data % shape.requestBytes > 0) return;
    handle(shape.entryBytes, () => socket.write(shape.reply));
  });
}

// The port after the peer port receives the shape.
Bun.serve({
  hostname,
  port: peerPort + 1,
  async fetch(request) {
    shape = (await request.json()) as Shape;
    return new Response();
  },
});
