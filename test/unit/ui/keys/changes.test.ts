/** The page's list of changes during a gap in the watch. */
import { expect, test } from "bun:test";
import { Changes } from "../../../src/ui/changes.ts";
import type { StreamHandlers } from "../../../src/ui/net/event-stream.ts";

test("catching-up adds no row, keeps the position, and marks changes as missed", () => {
  const streams: { path: string; handlers: StreamHandlers }[] = [];
  const changes = new Changes({
    listen(path, _types, handlers) {
      streams.push({ path, handlers });
      return () => {};
    },
    redraw() {},
    now: () => 1_000,
  });
  const send = (type: string, id: string, data = "{}") =>
    streams.at(-1)?.handlers.onEvent({ type, id, data });
  changes.start();
  send("caught-up", "life.1");
  send("catching-up", "");
  expect(changes.catchingUp).toBe(true);
  send("put", "life.2", '{"key":"a","value":1,"version":"1.2"}');
  send("caught-up", "life.2");
  expect(changes.catchingUp).toBe(false);
  expect(changes.rows.map(({ at }) => at)).toEqual([undefined]);

  send("catching-up", "");
  changes.setHidden(true);
  changes.setHidden(false);
  expect(streams.at(-1)?.path).toEndWith("after=life.2");
});
