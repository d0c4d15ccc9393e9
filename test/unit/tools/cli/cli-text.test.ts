/** How commands parse their arguments and display what nodes return. */
import { describe, expect, test } from "bun:test";
import { toJsonText } from "#tools/cli/commands/put.ts";
import { printable, showKey } from "#tools/cli/io/output.ts";
import { keyPath } from "#tools/cli/nodes/node-client.ts";
import { asOption, DEFAULT_NODE, parseNode } from "#tools/cli/options/client-options.ts";
import { showLogLine } from "#tools/lab/cluster/log-lines.ts";

describe("a value on the command line", () => {
  test.each([
    ["7", "7"],
    ["1.10", "1.10"],
    [" [1, 2] ", "[1, 2]"],
    ["null", "null"],
    ['"text"', '"text"'],
    ["hello", '"hello"'],
    ["hello world", '"hello world"'],
    ["01234", '"01234"'],
    ["", '""'],
    ["NaN", '"NaN"'],
  ])("%p is stored as %p", (typed, text) => {
    expect(toJsonText(typed, {})).toBe(text);
  });

  test("is stored as a string with --string", () => {
    expect(toJsonText("7", { string: true })).toBe('"7"');
    expect(toJsonText('{"a"', { string: true })).toBe('"{\\"a\\""');
  });

  test.each(['{"a":1', "[1,", '"open', " {a:1}", `'{"a":1}'`])(
    "%p looks like broken JSON and is refused",
    (typed) => {
      expect(() => toJsonText(typed, {})).toThrow("The value is not JSON");
    },
  );

  test("is rejected with advice if the shell has removed its quotes", () => {
    for (const typed of ["{name:Ada}", "'{name:Ada}'"]) {
      expect(() => toJsonText(typed, {})).toThrow("its double quotes are missing");
    }
  });

  test("must be JSON with --json-value", () => {
    expect(() => toJsonText("hello", { jsonValue: true })).toThrow("The value is not JSON");
    expect(toJsonText("7", { jsonValue: true })).toBe("7");
    expect(() => toJsonText("7", { jsonValue: true, string: true })).toThrow("cannot be combined");
  });
});

describe("a key on the command line", () => {
  test.each([
    ["a/b c", "/kv/a%2Fb%20c"],
    ["100%", "/kv/100%25"],
    ["a/../b", "/kv/a%2F..%2Fb"],
    ["..", "/kv/?key=.."],
    [".", "/kv/?key=."],
    ["...", "/kv/..."],
    ["😀", "/kv/%F0%9F%98%80"],
    ["?key=x#y", "/kv/%3Fkey%3Dx%23y"],
  ])("%p maps to %p", (key, path) => {
    expect(keyPath(key)).toBe(path);
  });

  test("is refused when it is empty", () => {
    expect(() => keyPath("")).toThrow("The key is empty.");
  });
});

describe("a node's address on the command line", () => {
  const read = asOption(parseNode);

  test.each([
    ["127.0.0.1:5000", "http://127.0.0.1:5000"],
    ["http://leader:5000/", "http://leader:5000"],
    ["https://kv.example.org/base/", "https://kv.example.org/base"],
    ['"http://leader:5000"', "http://leader:5000"],
    [" leader:5000\r\n", "http://leader:5000"],
    ["HTTP://Leader:05000", "http://leader:5000"],
    ["[::1]:5000", "http://[::1]:5000"],
    ["5001", "http://127.0.0.1:5001"],
    [":5001", "http://127.0.0.1:5001"],
  ])("%p is %p", (text, url) => {
    expect(read(text)).toBe(url);
  });

  test.each([
    ["ftp://leader:5000", "nodes use http or https, not ftp"],
    ["http://leader:5000/?x=1", 'remove "?x=1"'],
    ["http:/leader:5000", "put http:// before the host"],
    ["http//leader:5000", "put http:// before the host"],
    ["http://me:secret@leader:5000", "an address can't contain a user name or password"],
    ["::1:5000", "put an IPv6 address in brackets: [::1]:5000"],
    ["", ""],
    ["two words", '"two words" is not a valid host'],
    ["leader:99999", ""],
  ])("%p is refused: %s", (text, reason) => {
    expect(() => read(text)).toThrow(
      `Expected a node's URL, such as ${DEFAULT_NODE}${reason && `; ${reason}`}.`,
    );
  });
});

describe("terminal output", () => {
  test("escapes control characters", () => {
    expect(printable("a\u001b[31mb\u009bc")).toBe("a\\u001b[31mb\\u009bc");
    expect(printable("line\nnext\ttab")).toBe("line\nnext\ttab");
  });

  test("quotes a key only if it would otherwise be ambiguous", () => {
    expect(["a/b", "a b", " a", "", "a\nb", '"q"', "é😀"].map(showKey)).toEqual([
      "a/b",
      "a b",
      '" a"',
      '""',
      '"a\\nb"',
      '"\\"q\\""',
      "é😀",
    ]);
  });
});

describe("a node's log line in the cluster's output", () => {
  const warning = '{"level":"warn","time":1,"event":"leader.lost","reason":"closed by it"}';

  test("shows the node's name and the fields", () => {
    const line = 'follower2 | warn leader.lost reason="closed by it"';
    expect(showLogLine("follower2", warning, "warnings")).toBe(line);
  });

  test("is hidden below the warning level unless all lines are requested", () => {
    const info = warning.replace("warn", "info");
    expect(showLogLine("leader", info, "warnings")).toBeUndefined();
    expect(showLogLine("leader", warning, "errors")).toBeUndefined();
    expect(showLogLine("leader", info, "everything")).toContain("info leader.lost");
  });

  test("accepts numeric levels", () => {
    expect(showLogLine("leader", '{"level":30,"msg":"x"}', "warnings")).toBeUndefined();
    expect(showLogLine("leader", '{"level":50,"msg":"x"}', "warnings")).toBe("leader | error x");
  });

  test("is colored on a terminal, and escape codes in its content are neutralized", async () => {
    // Terminal detection runs once, when the module loads, so this needs its own process.
    const program = `
      process.stdout.isTTY = true;
      const { showLogLine } = await import("./src/tools/lab/cluster/log-lines.ts");
      const line = JSON.stringify({ level: 40, msg: "said \\u001b[31mred" });
      process.stdout.write(showLogLine("leader", line, "warnings"));`;
    const env = { ...process.env, NO_COLOR: "", TERM: "xterm" };
    const { stdout } = Bun.spawn([process.execPath, "-e", program], { env });
    expect(await new Response(stdout).text()).toBe(
      "\u001b[2mleader |\u001b[22m \u001b[33mwarn\u001b[39m said \\u001b[31mred",
    );
  });

  test("has escape codes in its level neutralized too", () => {
    const line = JSON.stringify({ level: "\u001b[2J", msg: "x" });
    expect(showLogLine("leader", line, "everything")).toBe("leader | \\u001b[2J x");
  });

  test("is shown unchanged if it is not JSON", () => {
    expect(showLogLine("leader", "kvnode: no", "warnings")).toBe("leader | kvnode: no");
    expect(showLogLine("leader", "{broken", "warnings")).toBe("leader | {broken");
  });
});
