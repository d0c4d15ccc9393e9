import { expect, test } from "bun:test";
import { lowerAsync } from "#playground/build/lower-async.ts";
import { ENGINES, hasEngine, runIn } from "./engines.ts";
import { run } from "./shim-cases.ts";

for (const engine of ENGINES) {
  test.if(hasEngine(engine))(`${engine} orders jobs and encodes text as Bun does`, async () => {
    expect(await runIn<unknown>(engine, `${import.meta.dir}/shim-cases.ts`)).toEqual(run());
  });
}

test.each([
  "await 1;",
  "async function* f() {}",
  "async () => { for await (const a of b); };",
  "async () => { await using a = b; };",
  "async function f() { return () => arguments; }",
  "class A extends B { async f() { super.f(); } }",
])("the build refuses %s", (source) => {
  expect(() => lowerAsync(source)).toThrow("Cannot lower");
});
