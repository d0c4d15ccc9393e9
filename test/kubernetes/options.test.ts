import { expect, test } from "bun:test";
import { readOptions } from "./options.ts";

test.each([
  ["--image kvnode:test", "never default to the current context"],
  ["--context= --image kvnode:test", "never default to the current context"],
  ["--context test", "Name the image"],
  ["--context test --image localhost:5000/kvnode", "a name and a tag"],
  ["--context test --image kvnode:test --only everything", "Allowed choices are previous"],
  ["--context test --image kvnode:test --previous-tag previous", "with --previous-chart"],
])("test:kubernetes refuses %s", (args, sentence) => {
  expect(() => readOptions(args.split(" "))).toThrow(sentence);
});

test("the registry of an image may have a port", () => {
  const args = ["--context=test", "--image=localhost:5000/kvnode:1.0", "--only=drain"];
  const { image } = readOptions(args)!;
  expect(image).toEqual({ repository: "localhost:5000/kvnode", tag: "1.0" });
});
