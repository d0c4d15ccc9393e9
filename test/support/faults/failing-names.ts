/**
 * Host names for real nodes, which the test can make fail, hang and move. It needs no privileges,
 * works with the executable of any release, and sends no query anywhere.
 *
 *     const names = new FailingNames(directory);
 *     credentials.renew({ hosts: ["127.0.0.1", ...["db1", "db2"].map(nameOf)] });
 *     nodes.start({ ...names.env, MEMBERS: `${nameOf("db1")}:5001,${nameOf("db2")}:5002` });
 *     names.fail("silent");
 *     names.recover();
 *
 * Every name from `nameOf` leads to 127.0.0.1, where the test itself reaches the nodes. Give `env`
 * to each process that must resolve them, also to a command such as `kvnode status`. A change
 * applies to the next lookup. `env` sets BUN_OPTIONS, so join it with any other value of that.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export interface NamesState {
  /** `refusing` fails a lookup at once, and `silent` after ten seconds, as the system does. */
  readonly server: "working" | "refusing" | "silent";
  /** The names that lead elsewhere than to 127.0.0.1. */
  readonly moved: Readonly<Record<string, string>>;
}

export function nameOf(id: string): string {
  return `${id}.kvnode.test`;
}

export class FailingNames {
  readonly env: Readonly<Record<"BUN_OPTIONS" | "TEST_NAMES_FILE", string>>;

  constructor(directory: string) {
    this.env = {
      BUN_OPTIONS: `--preload ${join(import.meta.dir, "failing-names-preload.ts")}`,
      TEST_NAMES_FILE: join(directory, "names.json"),
    };
    writeFileSync(`${this.env.TEST_NAMES_FILE}.answered`, "");
    this.recover();
  }

  /** A node asks for a member's name shortly after it has learned of that member. */
  hasAnswered({ pid }: { readonly pid: number }, name: string): boolean {
    const lines = readFileSync(`${this.env.TEST_NAMES_FILE}.answered`, "utf8").split("\n");
    return lines.includes(`${pid} ${name}`);
  }

  fail(server: "refusing" | "silent" = "refusing"): void {
    this.#write({ server, moved: {} });
  }

  recover(moved: NamesState["moved"] = {}): void {
    this.#write({ server: "working", moved });
  }

  #write(state: NamesState): void {
    const file = this.env.TEST_NAMES_FILE;
    writeFileSync(`${file}.new`, JSON.stringify(state));
    renameSync(`${file}.new`, file);
  }
}
