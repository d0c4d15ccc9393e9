/** A ManualLeader whose requests are functions over the view. */
import type { Interpreter, View } from "#core/engine/view.ts";
import type { Replica } from "#core/entries/replica.ts";
import { ManualLeader } from "./manual-leader.ts";

type Work = (view: View) => void;

export class ViewLeader extends ManualLeader {
  readonly #works: Work[];

  constructor(replica?: Replica) {
    const works: Work[] = [];
    const run: Interpreter["run"] = ({ args }, view) => {
      works[Number(args[0])]?.(view);
      return { reply: "", messages: undefined };
    };
    super(replica, { run });
    this.#works = works;
  }

  start(key: string, work: Work): Promise<void> {
    return this.repeat(key, this.#works.push(work) - 1);
  }

  /** Sends the command with this index, counted from the first `start`. */
  async repeat(key: string, index: number): Promise<void> {
    const args = [String(index)];
    await this.redis({
      do: "call",
      key,
      keys: [key],
      args,
      writes: true,
      protocol: 2,
      database: 0,
      script: undefined,
      grant: undefined,
    });
  }

  /** Like `start`, and commits it. */
  run(key: string, work: Work): Promise<void> {
    return this.finish(this.start(key, work));
  }

  /** Lets the background cleanup take enough steps for a few thousand members. */
  cleanUp(): void {
    for (let step = 0; step < 10; step++) {
      this.commit();
      this.engine.tick();
    }
  }
}

/** Gives each member its own entry, even in a small collection. */
export class UnpackedLeader extends ViewLeader {
  override featureLevel = 1;
}
