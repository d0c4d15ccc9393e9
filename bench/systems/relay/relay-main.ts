/**
 * A relay process: `relay-main.ts follower PORT`, or `RESP|HTTP PORT QUORUM FOLLOWER_PORT…`. It
 * neither parses nor stores anything, and treats each chunk from a client as one write.
 */
import { Relay } from "./relay.ts";

const hostname = "127.0.0.1";
const [role, ...numbers] = process.argv.slice(2);
const [port = 0, quorum = 0, ...followers] = numbers.map(Number);

if (role === "follower") {
  const received = new Float64Array(1);
  listen((socket, bytes) => {
    received[0] = (received[0] ?? 0) + bytes.length;
    socket.write(received);
  });
} else if (role === "RESP") {
  const relay = await Relay.connect(hostname, followers, quorum);
  const reply = `+OK\r\n:${quorum}\r\n`;
  listen((socket) => relay.write(() => socket.write(reply)));
} else {
  const relay = await Relay.connect(hostname, followers, quorum);
  const answer = JSON.stringify({ key: "key-00000001", version: "1.100000", acks: quorum });
  const json = { headers: new Headers({ "content-type": "application/json" }) };
  Bun.serve({
    ...{ hostname, port, development: false },
    async fetch(request) {
      await request.text();
      await new Promise<void>((confirmed) => relay.write(confirmed));
      return new Response(answer, json);
    },
  });
}

function listen(data: (socket: Bun.Socket, bytes: Buffer) => void): void {
  Bun.listen({ hostname, port, socket: { open: (socket) => void socket.setNoDelay(true), data } });
}
