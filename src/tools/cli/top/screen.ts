/** The terminal's alternate screen, which is redrawn until the user quits. */

import { stopSignals } from "#base/process/stop-signals.ts";
import type { Room } from "./lines.ts";

/** Switches to the alternate screen, hides the cursor, and turns wrapping off. */
const ENTER = "\x1b[?1049h\x1b[?25l\x1b[?7l";
const LEAVE = "\x1b[?7h\x1b[?25h\x1b[?1049l";
const DRAW_EVERY_MS = 250;
/** In raw mode, Ctrl-C, Ctrl-D and Ctrl-\ arrive as input. */
const QUIT_KEYS = ["q", "Q", "\x03", "\x04", "\x1c"];

/** Disposing of the result restores the terminal. */
export function openScreen(
  linesOf: (room: Room) => readonly string[],
  quit: () => void,
): Disposable {
  const { stdin, stdout } = process;
  const undo = new DisposableStack();
  const listen = (emitter: NodeJS.EventEmitter, event: string, run: (data: Buffer) => void) => {
    emitter.on(event, run);
    undo.defer(() => emitter.off(event, run));
  };
  let shown = "";
  function draw(): void {
    // A terminal that does not know its size, such as a serial line, reports 0.
    const lines = linesOf({ columns: stdout.columns || 80, rows: stdout.rows || 24 });
    const frame = lines.map((line, at) => `\x1b[${at + 1}H\x1b[2K${line}`).join("");
    const isFull = lines.length >= (stdout.rows || 24);
    if (frame !== shown) stdout.write(isFull ? frame : `${frame}\r\n\x1b[J`);
    shown = frame;
  }
  for (const signal of stopSignals()) listen(process, signal, quit);
  if (stdin.isTTY) {
    stdin.setRawMode(true);
    undo.defer(() => stdin.setRawMode(false).pause());
    listen(stdin, "data", (typed) => QUIT_KEYS.some((key) => typed.includes(key)) && quit());
  }
  stdout.write(ENTER);
  undo.defer(() => stdout.write(LEAVE));
  listen(stdout, "resize", () => {
    shown = "";
    draw();
  });
  undo.adopt(setInterval(draw, DRAW_EVERY_MS), clearInterval);
  draw();
  return undo;
}
