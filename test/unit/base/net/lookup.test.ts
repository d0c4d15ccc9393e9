import { expect, spyOn, test } from "bun:test";
import dns from "node:dns";
import { callbackify } from "node:util";
import { isLookingUp, lookUp } from "#base/net/lookup.ts";

test("a name that hangs takes one thread, and other names are still resolved", async () => {
  const silence = Promise.withResolvers<void>();
  const asked: string[] = [];
  const answer = async (name: string, backend: string | undefined) => {
    asked.push(`${name} by ${backend}`);
    if (name === "hangs.test") await silence.promise;
    return [{ address: "10.0.0.1", family: 4 as const, ttl: 0 }];
  };
  using _system = spyOn(dns, "lookup").mockImplementation(
    callbackify((name: string) => answer(name, "system")) as unknown as typeof dns.lookup,
  );
  using _other = spyOn(Bun.dns, "lookup").mockImplementation((name, options) =>
    answer(name, options?.backend),
  );
  const hanging = lookUp("hangs.test");
  expect(await lookUp("other.test")).toEqual(["10.0.0.1"]);
  expect(isLookingUp()).toBe(true);
  silence.resolve();
  await Promise.all([hanging, lookUp("next.test")]);
  expect(asked).toEqual(["hangs.test by system", "other.test by c-ares", "next.test by system"]);
});
