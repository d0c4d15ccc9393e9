import { expect, spyOn, test } from "bun:test";
import { isLookingUp, lookUp } from "#base/net/lookup.ts";

test("a name that hangs takes one thread, and other names are still resolved", async () => {
  const silence = Promise.withResolvers<void>();
  const asked: string[] = [];
  using _ = spyOn(Bun.dns, "lookup").mockImplementation(async (name, options) => {
    asked.push(`${name} by ${options?.backend}`);
    if (name === "hangs.test") await silence.promise;
    return [{ address: "10.0.0.1", family: 4, ttl: 0 }];
  });
  const hanging = lookUp("hangs.test");
  expect(await lookUp("other.test")).toEqual(["10.0.0.1"]);
  expect(isLookingUp()).toBe(true);
  silence.resolve();
  await Promise.all([hanging, lookUp("next.test")]);
  expect(asked).toEqual(["hangs.test by system", "other.test by c-ares", "next.test by system"]);
});
