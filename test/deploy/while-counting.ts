/** Checks that a group keeps serving during a procedure, and neither loses nor repeats a write. */
import { expect } from "bun:test";
import { connect } from "#tools/client/connect.ts";

export async function whileCounting(
  urls: string[],
  token: string,
  procedure: () => Promise<void>,
): Promise<void> {
  const kv = connect(urls, { token, timeout: "20s" });
  let isOver = false;
  const counting = (async () => {
    for (let count = 1; !isOver; count++) {
      expect((await kv.add("count", 1)).value).toBe(count);
      await Bun.sleep(20);
    }
  })();
  try {
    await procedure();
  } finally {
    isOver = true;
    await counting;
  }
}
