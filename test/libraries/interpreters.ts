/** Finds the interpreters for the files in programs/. */
import { join } from "node:path";
import { has, succeeds } from "../support/runner/needs.ts";

/** .ci/install-tools.sh sets it, to an environment with newer libraries than Debian 12 has. */
export const PYTHONS = [process.env.TEST_PYTHON ?? "python3", "/usr/bin/python3"];

export interface Program {
  readonly file: string;
  /** The first of these interpreters that exits with 0 for the arguments in `probe` is used. */
  readonly interpreters: readonly string[];
  readonly probe: readonly string[];
  readonly needs: string;
}

export function findProgram({ file, interpreters, probe, needs }: Program) {
  const found = interpreters.find((each) => succeeds(each, ...probe));
  const command = [found ?? "", join(import.meta.dir, "programs", file)];
  return { command, skip: !has(needs, found !== undefined) };
}

export const MESSENGER: Program = {
  file: "messenger.php",
  interpreters: ["php"],
  probe: [
    "-r",
    `foreach (['Messenger/Bridge/Redis', 'EventDispatcher'] as $name)
      require "Symfony/Component/$name/autoload.php";
    require 'Symfony/Contracts/Service/autoload.php';
    new Redis();`,
  ],
  needs: "php-redis and the Symfony packages in .ci/install-tools.sh",
};

export const DOCKET: Program = {
  file: "docket_tasks.py",
  interpreters: [process.env.TEST_DOCKET_PYTHON ?? "python3"],
  probe: ["-c", "import docket"],
  needs: "pydocket, in python3 or TEST_DOCKET_PYTHON",
};
