/** HTTP requests over links that are cut or slow: what is delayed, and in which direction. */
import { afterAll, describe, expect, test } from "bun:test";
import { createDetour } from "#server/transport/detour.ts";
import { LinkFaults } from "#server/transport/link-faults.ts";
import { freePort } from "../../../support/processes/free-port.ts";
import { serveLocally } from "../../../support/stand-ins/local-server.ts";

const WHOLE = { cut: false, delayMs: 0 };
const CUT = { cut: true, delayMs: 0 };
const never = new AbortController().signal;

let called = Promise.withResolvers<void>();
/** The request bodies that the node received, in order. */
const received: string[] = [];

const node = serveLocally(async (request) => {
  const body = await request.text();
  received.push(body);
  called.resolve();
  return new Response(`${body} back`);
});

afterAll(() => node.stop(true));

/** Opens a route to the node, with a function that sets its faults. */
async function openRoute() {
  const faults = new LinkFaults();
  const detour = createDetour(faults);
  const address = node.url.origin;
  const port = node.port ?? 0;
  const at = await detour(address, never);
  called = Promise.withResolvers();
  const send = async (body: string) => (await fetch(at, { method: "POST", body })).text();
  return {
    detour,
    address,
    send,
    set: (there = WHOLE, back = WHOLE) => faults.set([{ port, ...there, back }]),
  };
}

describe("a request detour", () => {
  test("carries a long request and its response", async () => {
    const { send } = await openRoute();
    const long = "é".repeat(3_000_000);
    expect(await send(long)).toBe(`${long} back`);
  });

  test("holds back only the response if only the return direction is cut", async () => {
    const { send, set } = await openRoute();
    set(WHOLE, CUT);
    let answered = false;
    const answer = send("there").finally(() => {
      answered = true;
    });
    await called.promise;
    // A request on a separate route takes the same steps, and is answered.
    const other = await openRoute();
    expect(await other.send("other")).toBe("other back");
    expect(answered).toBe(false);
    set();
    expect(await answer).toBe("there back");
  });

  test("delivers no request over a cut link until it is restored", async () => {
    const { send, set } = await openRoute();
    set(CUT);
    const late = send("late");
    const other = await openRoute();
    // The node receives the request on the intact route first.
    expect(await other.send("other")).toBe("other back");
    expect(received.at(-1)).toBe("other");
    set();
    expect(await late).toBe("late back");
    expect(received.at(-1)).toBe("late");
  });

  test("opens no connection if either direction is cut, or if nothing is listening", async () => {
    const { detour, address, set } = await openRoute();
    for (const [there, back] of [
      [CUT, WHOLE],
      [WHOLE, CUT],
    ]) {
      set(there, back);
      await expect(detour(address, AbortSignal.timeout(20))).rejects.toThrow();
    }
    await expect(detour(`http://127.0.0.1:${freePort()}`, never)).rejects.toThrow();
  });
});
