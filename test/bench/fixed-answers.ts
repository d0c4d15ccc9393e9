/** A Redis stand-in that replies immediately to every GET, and to every SET with its WAIT. */
export function serveFixedAnswers(): Bun.TCPSocketListener<undefined> {
  const data = (socket: Bun.Socket, chunk: Buffer) => {
    socket.write(chunk.includes("GET") ? "$1\r\nx\r\n" : "+OK\r\n:3\r\n");
  };
  return Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
}
