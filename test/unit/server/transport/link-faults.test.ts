/** Links that are deliberately cut or slowed: what is held back, in which order, and how much. */
import { describe, expect, test } from "bun:test";
import { LinkFaults } from "#server/transport/link-faults.ts";
import { FRAME_BYTES_MAX, type Socket } from "#server/transport/socket.ts";

const ADDRESS = "http://127.0.0.1:5001";
const WHOLE = { cut: false, delayMs: 0 };
const CUT = { port: 5001, cut: true, delayMs: 0, back: WHOLE };
const frame = (byte: number) => new Uint8Array([byte]);

function recordingSocket() {
  const done: (number | string)[] = [];
  const socket: Socket = {
    readyState: WebSocket.OPEN,
    send: (bytes) => done.push(bytes[0] ?? -1),
    close: () => done.push("close"),
    terminate: () => done.push("terminate"),
  };
  const faults = new LinkFaults();
  return { faults, done, around: faults.around(socket, ADDRESS) };
}

describe("link faults", () => {
  test("hold back what is sent over a cut link, and release it in order", () => {
    const { faults, done, around } = recordingSocket();
    around.send(frame(1));
    faults.set([CUT]);
    around.send(frame(2));
    around.send(frame(3));
    expect(done).toEqual([1]);
    faults.set([]);
    around.send(frame(4));
    expect(done).toEqual([1, 2, 3, 4]);
  });

  test("keep the order when a slow link becomes fast", async () => {
    const { faults, done, around } = recordingSocket();
    faults.set([{ port: 5001, cut: false, delayMs: 60_000, back: WHOLE }]);
    around.send(frame(1));
    expect(done).toEqual([]);
    faults.set([]);
    around.send(frame(2));
    expect(done).toEqual([1, 2]);
  });

  test("also hold back a close, and discard data that has no receiver", () => {
    const { faults, done, around } = recordingSocket();
    faults.set([CUT]);
    around.send(frame(1));
    around.terminate();
    expect(done).toEqual([]);
    faults.set([]);
    expect(done).toEqual(["terminate"]);
  });

  test("close a connection that has too much queued", () => {
    const { faults, done, around } = recordingSocket();
    faults.set([CUT]);
    const large = new Uint8Array(FRAME_BYTES_MAX);
    around.send(large);
    expect(done).toEqual([]);
    around.send(frame(1));
    expect(done).toEqual(["terminate"]);
  });

  test("block dialing until the link is restored", async () => {
    const faults = new LinkFaults();
    faults.set([CUT]);
    const dialling = faults.canDial(ADDRESS, new AbortController().signal);
    await faults.canDial("http://127.0.0.1:5002", new AbortController().signal);
    expect(Bun.peek.status(dialling)).toBe("pending");
    faults.set([]);
    await dialling;
  });
});
