/** Sends raw bytes to an HTTP port, for requests that no correct client would send. */
import { connect } from "node:net";

/**
 * Sends the bytes and resolves to all that is received until the server closes. With
 * `hangUpAfterMs`, the client closes after that time.
 */
export function sendRaw(
  port: number,
  bytes: string | Uint8Array,
  options: { readonly hangUpAfterMs?: number } = {},
): Promise<string> {
  return new Promise((resolve) => {
    let received = "";
    const socket = connect(port, "127.0.0.1", () => {
      socket.write(bytes);
      const { hangUpAfterMs } = options;
      if (hangUpAfterMs !== undefined) setTimeout(() => socket.destroy(), hangUpAfterMs);
    });
    socket.on("data", (data) => {
      received += data.toString("latin1");
    });
    // A reset also ends the response; the bytes before it count.
    socket.on("error", () => {});
    socket.on("close", () => resolve(received));
  });
}

/** The status of a raw response, or 0 if there was none. */
export function statusOf(raw: string): number {
  return Number(/^HTTP\/1\.1 (\d{3})/.exec(raw)?.[1] ?? 0);
}
