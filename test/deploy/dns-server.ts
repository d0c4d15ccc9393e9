/** A DNS server on loopback that answers A queries from a map, which the test may change. */

const HEADER_BYTES = 12;
const TYPE_A = 1;
const FLAGS = { found: 0x8580, noSuchName: 0x8583 };

/** Resolves once the server is listening. Call `close` to stop it. */
export function startDnsServer(port: number, addresses: ReadonlyMap<string, string>) {
  return Bun.udpSocket({
    hostname: "127.0.0.1",
    port,
    socket: {
      data(socket, query, fromPort, fromAddress) {
        socket.send(answer(query, addresses), fromPort, fromAddress);
      },
    },
  });
}

function answer(query: Buffer, addresses: ReadonlyMap<string, string>): Buffer {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = query.readUInt8(at++); length > 0; length = query.readUInt8(at++)) {
    labels.push(query.toString("ascii", at, at + length));
    at += length;
  }
  const address = addresses.get(labels.join("."));
  const hasRecord = address !== undefined && query.readUInt16BE(at) === TYPE_A;
  const head = Buffer.from(query.subarray(0, at + 4));
  head.writeUInt16BE(address === undefined ? FLAGS.noSuchName : FLAGS.found, 2);
  head.fill(0, 6, HEADER_BYTES).writeUInt16BE(hasRecord ? 1 : 0, 6);
  if (!hasRecord) return head;
  // A pointer to the name in the question, type A, class IN, a TTL of 1 s, and four bytes of data.
  const record = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 1, 0, 4];
  return Buffer.concat([head, Buffer.from([...record, ...address.split(".").map(Number)])]);
}
