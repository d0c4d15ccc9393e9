/** Unmodified libraries for Python, PHP and Ruby. See docs/reference/redis-clients.md. */
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { DOCKET, findProgram, MESSENGER, type Program, PYTHONS } from "./interpreters.ts";
import { atEveryPlace, type CheckOptions, HOST, type Place } from "./places.ts";
import { rueidis, sidekiq, springSession } from "./replays.ts";

const check = atEveryPlace();

function checkProgram(title: string, program: Program & CheckOptions & { expected: unknown }) {
  const { command, skip } = findProgram(program);
  const run = async ({ name, port, otherPort, database }: Place) => {
    const urls = [port, otherPort].map((each) => `redis://${HOST}:${each}`);
    const env = { DATABASE: String(database), PYTHONDONTWRITEBYTECODE: "1" };
    const { code, stdout, stderr } = await runKvnode([name, ...urls], { command, env });
    // PHP reports a failed session only as a warning.
    if (code !== 0 || stderr !== "" || !stdout.startsWith("{")) throw new Error(stdout + stderr);
    return JSON.parse(stdout);
  };
  check(title, { run, expected: program.expected }, { ...program, skip });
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
  needs: "redis-py and Django 4 or newer, in python3 or TEST_PYTHON",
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

checkProgram("Sidekiq", {
  file: "sidekiq_jobs.rb",
  interpreters: ["ruby"],
  probe: ["-e", "gem 'sidekiq'"],
  needs: "ruby-sidekiq",
  concurrent: true,
  partitioned: false,
  expected: {
    queued: 6,
    scheduled: 2,
    ran: ["Zoë", "a", "b", "c", "delayed", "flaky"],
    attempts: 2,
    retryError: "the first attempt fails",
    dead: ["HopelessJob"],
    left: { queued: 0, scheduled: 1, retries: 0 },
  },
});

checkProgram("Celery", {
  file: "celery_tasks.py",
  interpreters: PYTHONS,
  probe: ["-c", "import redis, celery"],
  needs: "redis-py and Celery, in python3 or TEST_PYTHON",
  concurrent: true,
  expected: {
    sums: [0, 2, 4, 6, 8],
    chord: 10,
    delayed: { result: 3, early: false },
    attempts: 3,
    failure: ["FAILURE", "no luck"],
    ping: [{ ok: "pong" }],
  },
});

checkProgram("RQ", {
  file: "rq_jobs.py",
  interpreters: PYTHONS,
  probe: ["-c", "import redis, rq"],
  needs: "redis-py and RQ, in python3 or TEST_PYTHON",
  concurrent: true,
  partitioned: false,
  expected: {
    before: { queued: 4, scheduled: 1, deferred: 1 },
    results: { first: 3, second: 7, dependent: 11, delayed: 15, flaky: 2 },
    failure: "ValueError: no luck",
    after: { queued: 0, finished: 5, failed: 1 },
  },
});

checkProgram("Symfony Messenger", {
  ...MESSENGER,
  concurrent: true,
  expected: {
    attempts: { Zoë: 1, delayed: 1, flaky: 2, hopeless: 3 },
    early: false,
    failed: "hopeless",
    left: [],
  },
});

checkProgram("pydocket", {
  ...DOCKET,
  concurrent: true,
  expected: {
    sum: 3,
    early: false,
    attempts: 3,
    failure: "ValueError('no luck')",
    first: 1,
    second: 1,
    counts: [7, 0],
  },
});

check(
  "redis-benchmark's default tests",
  {
    async run({ port }) {
      const words = ["-h", HOST, "-p", String(port), "-n", "100", "-c", "5", "--csv"];
      const { code, stdout, stderr } = await runKvnode(words, { command: ["redis-benchmark"] });
      const tests = [...stdout.matchAll(/^"([A-Z_\d]+)/gm)].map(([, test]) => test);
      return { code, stderr, tests };
    },
    expected: {
      code: 0,
      stderr: "",
      tests: [
        ..."PING_INLINE PING_MBULK SET GET INCR LPUSH RPUSH LPOP RPOP SADD HSET SPOP".split(" "),
        ..."ZADD ZPOPMIN LPUSH LRANGE_100 LRANGE_300 LRANGE_500 LRANGE_600 MSET".split(" "),
      ],
    },
  },
  { skip: !has("redis-benchmark") },
);

check("the commands of Sidekiq 7 and 8", sidekiq, { partitioned: false });
check("the commands of rueidis", rueidis);
// This comes last, because it leaves notifications on.
check("the commands of Spring Session", springSession);
