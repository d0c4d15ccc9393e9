/**
 * Turns the sources into a later release of 1.x, which uses all the room that this release leaves:
 *
 * - It supports a higher feature level.
 * - Its `hello` and every JSON object that it writes have a field that this release does not know.
 * - Some of its errors have codes that this release does not know.
 */
import { readFileSync } from "node:fs";
import { LATER_CODES, LATER_FIELD, LATER_LEVEL } from "./later-release.ts";

const FIELD_TEXT = `"${LATER_FIELD}":true`;

/** By source file, a pattern that must match and its replacement. */
const PATCHES: Readonly<Record<string, readonly [RegExp, string]>> = {
  "core/contracts/protocol/protocol.ts": [/(FEATURE_LEVEL_MAX = )\d+/, `$1${LATER_LEVEL}`],
  "core/contracts/protocol/hello-codec.ts": [/to\.text\(hello\.address\);/, '$& to.text("more");'],
  "base/errors.ts": [
    /this\.#laterStatus = options\.status;/,
    `this.#laterStatus = options.status ?? this.status;
     this.code = ${JSON.stringify(LATER_CODES)}[options.code] ?? options.code;`,
  ],
  // These two write the entries of listings and watches without JSON.stringify.
  "server/http/response/answers.ts": [/`"key":"\$\{key\}"/, `$&,${FIELD_TEXT}`],
  "server/http/watch/watch.ts": [/`\{\$\{keyText\},/, `$&${FIELD_TEXT},`],
  // Digests and the fingerprints of requests are hashes of JSON, which must therefore not change.
  "core/entries/formats/value.ts": [/JSON\.stringify/g, "plainStringify"],
  "core/entries/indexes/digest.ts": [/JSON\.stringify/g, "plainStringify"],
  "server/http/request/preconditions.ts": [/JSON\.stringify/g, "plainStringify"],
};

/** The objects under these names map addresses, IDs or partitions, so they can't gain a field. */
const MAPS = ["after", "names", "refusals", "settings", "spares", "unreachable"];

Bun.plugin({
  name: "later-release",
  setup(build) {
    for (const [file, [pattern, replacement]] of Object.entries(PATCHES)) {
      build.onLoad({ filter: new RegExp(`/src/${file}$`) }, ({ path }) => {
        const text = readFileSync(path, "utf8");
        if (!pattern.test(text)) throw new Error(`${path} no longer matches ${pattern}`);
        return { contents: text.replace(pattern, replacement), loader: "ts" };
      });
    }
  },
});

function withLaterField(name: string, value: unknown): unknown {
  const isRecord = value?.constructor === Object && !MAPS.includes(name);
  return isRecord ? { ...value, [LATER_FIELD]: true } : value;
}

const { stringify } = JSON;
Object.assign(globalThis, { plainStringify: stringify });
JSON.stringify = (value, replacer, space) =>
  stringify(value, (replacer ?? withLaterField) as typeof withLaterField, space);
