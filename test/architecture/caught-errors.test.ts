/** Keeps the rules of src/core/storage/ERRORS.md: no error of the file system is hidden. */
import { expect, test } from "bun:test";
import { filesIn, linesWhere, read, withoutComments } from "./sources.ts";

const PAGE = "src/core/storage/ERRORS.md";
const FOLDERS = [
  ...["src/base/files", "src/core/storage"],
  ...["redis-server", "redis-aof", "redis-files"].map((folder) => `src/server/${folder}`),
];
const USES_FILES = /from "(node:fs|#base\/(tolerate|files)|#core\/storage\/(?!etcd|memory))/;
const FILES = [
  ...FOLDERS.flatMap((folder) => filesIn(folder)).filter((file) => !file.includes("/etcd/")),
  ...filesIn("src/server/serving").filter((file) => USES_FILES.test(read(file))),
];

/** Calls and options that go on after errors which they do not name. */
const HIDES = [
  /\b(attempt|succeeds|allSettled)\(/,
  /existsSync|\.exists\(|throwIfNoEntry|\bforce:/,
  /\bcatch \{|\.catch\((async )?\((_\w*)?\)/,
];

/** The lines that may do so, because they touch no file of data. */
const HARMLESS = [
  // These parse what has already been read.
  /attempt\(\(\) => (recordFromJson|parseManifest|parseLedger|new X509Certificate)\(/,
  /succeeds\(\(\) => createSecureContext\(/,
  // A queue waits for a promise whose error goes to the caller.
  /#idle = (done\.catch|Promise\.allSettled\(\[done\])/,
  // The pipe to the parent of a daemon, and a setting of the process.
  /attempt\(\(\) => (writeSync\(2, STARTED|writeFileSync\(TIMER_SLACK_FILE)/,
];

const CATCH_CLAUSE = /^( *)\} catch \(\w+\) \{\n([\s\S]*?)\n\1\}/gm;
/** Each of these throws an error that it does not know. */
const THROWS = /\bthrow\b|\b(throwIfBug|explain|causeOf|refuse|failStartup|#?reasonFor|noteFull)\(/;

const GOES_ON =
  /\b(tolerat\w+|despite\w+|unlessDamaged|removeIfPossible|ignoreFullDisk|throwIfBug)[()]/;

const matches = (patterns: RegExp[], line: string) => patterns.some((it) => it.test(line));

test("no call hides errors that it does not name", () => {
  const hides = (line: string) => matches(HIDES, line) && !matches(HARMLESS, line);
  expect(linesWhere(FILES, hides, false)).toEqual([]);
});

test("each catch clause throws the errors that it does not know", () => {
  const swallows = (file: string) =>
    read(file)
      .matchAll(CATCH_CLAUSE)
      .some(([, , body = ""]) => !THROWS.test(withoutComments(body)));
  expect(FILES.filter(swallows)).toEqual([]);
});

test("the page lists each file that goes on after an error, and no file that is gone", () => {
  const listed = [...read(PAGE).matchAll(/`([\w/-]+\.ts)`/g)].map(([, name]) => `/${name}`);
  const goesOn = FILES.filter((file) => GOES_ON.test(withoutComments(read(file))));
  expect(goesOn.filter((file) => !listed.some((name) => file.endsWith(name)))).toEqual([]);
  const all = filesIn("src");
  expect(listed.filter((name) => !all.some((file) => file.endsWith(name)))).toEqual([]);
});
