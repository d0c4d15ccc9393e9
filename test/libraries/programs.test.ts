/** Unmodified libraries for Python, PHP and Ruby. docs/redis-software.md lists them. */
import { join } from "node:path";
import { runKvnode } from "../support/kvnode-process.ts";
import { atEveryPlace, HOST, type Place } from "./places.ts";

const check = atEveryPlace();
/** .ci/install-tools.sh sets it, because the Django of Debian 12 has no Redis backend. */
const PYTHONS = [process.env.DJANGO_PYTHON ?? "python3", "/usr/bin/python3"];

interface Program {
  readonly file: string;
  /** The first of these interpreters that exits with 0 for the arguments in `probe` is used. */
  readonly interpreters: readonly string[];
  readonly probe: readonly string[];
  readonly needs: string;
  readonly expected: unknown;
}

function checkProgram(title: string, { file, interpreters, probe, needs, expected }: Program) {
  const found = interpreters.find((each) => {
    return Bun.which(each) !== null && Bun.spawnSync([each, ...probe]).success;
  });
  if (!found) process.stderr.write(`${title} needs ${needs}: its tests are skipped.\n`);
  const run = async ({ name, port, otherPort }: Place) => {
    const urls = [port, otherPort].map((each) => `redis://${HOST}:${each}`);
    const command = [found ?? "", join(import.meta.dir, "programs", file)];
    const { code, stdout, stderr } = await runKvnode([name, ...urls], { command });
    // PHP reports a failed session only as a warning.
    if (code !== 0 || stderr !== "" || !stdout.startsWith("{")) throw new Error(stdout + stderr);
    return JSON.parse(stdout);
  };
  check(title, { run, expected }, { skip: !found });
}

checkProgram("redis-py's Lock", {
  file: "lock.py",
  interpreters: PYTHONS,
  probe: ["-c", "import redis"],
  needs: "redis-py",
  expected: {
    acquired: [true, false],
    owned: [true, false, true],
    extended: true,
    reacquired: true,
    lockedAfterRelease: false,
    successorHolds: true,
    guardedTotal: 10,
  },
});

checkProgram("Django's cache", {
  file: "django_cache.py",
  interpreters: PYTHONS,
  probe: ["-c", "import redis, django.core.cache.backends.redis"],
  needs: "redis-py and Django 4 or newer, in python3 or DJANGO_PYTHON",
  expected: {
    read: { name: "Zoë", roles: [1, 2] },
    added: [false, true],
    counted: [11, 10],
    touched: [true, -1, false],
    many: { "{cart}a": 1, "{cart}b": "two", visits: 10 },
    keysBeforeClear: 2,
    afterClear: [null, false, 0],
    database0Kept: true,
  },
});

checkProgram("PHP's session handler", {
  file: "sessions.php",
  interpreters: ["php"],
  probe: ["-r", "exit(extension_loaded('redis') && extension_loaded('pcntl') ? 0 : 1);"],
  needs: "php-cli and php-redis",
  expected: { visits: 20, locked: [1, 0], expires: true, logins: 20, logouts: 20 },
});

checkProgram("Rails' cache", {
  file: "rails_cache.rb",
  interpreters: ["ruby"],
  probe: ["-e", "gem 'activesupport'; gem 'redis'"],
  needs: "ruby-activesupport and ruby-redis",
  expected: {
    read: { name: "Zoë" },
    fetched: ["first", "first"],
    overwritten: false,
    largeLength: 50_000,
    counted: [5, 4],
    many: { "{cart}a": 1, "{cart}b": 2, page: "first" },
    afterDeleteMatched: [false, true],
    afterScopedClear: [null, "first"],
    afterClear: [null, null, 0],
    errors: [],
  },
});
