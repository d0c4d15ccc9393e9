/** What `undo` and `history` tell a person while they read an archive into temporary tables. */
import type { Step } from "../archive/archive.ts";
import { Progress } from "../io/output.ts";

/** Fewer lines are read in an instant. */
const LINES_SHOWN_MIN = 50_000;

export async function* withProgress<Read extends Step>(
  steps: AsyncIterable<Read>,
  doing: string,
  counts: (step: Step) => boolean = () => true,
): AsyncGenerator<Read> {
  const progress = new Progress();
  let lines = 0;
  try {
    for await (const step of steps) {
      lines = counts(step) ? lines + step.lines.length : 0;
      if (lines >= LINES_SHOWN_MIN) progress.showText(`${doing}: ${lines} lines so far`);
      yield step;
    }
  } finally {
    progress.clear();
  }
}
