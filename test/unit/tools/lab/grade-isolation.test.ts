/** A submission is a stranger's file, and must reach nothing on the machine that grades it. */
import { expect, test } from "bun:test";
import { readFileSync, realpathSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { findSubmission, readConfig } from "#tools/lab/grade/compose-file.ts";
import type { Plan } from "#tools/lab/grade/compose-plan.ts";
import { projectOf } from "#tools/lab/grade/compose-project.ts";
import { checkReferences } from "#tools/lab/grade/compose-references.ts";
import { withFiles } from "../../../support/data/directories.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();

/** Beside the folder lies `secret`, and its link `way-out` leads there. */
function folderWith(files: Record<string, string> = {}): string {
  const folder = join(realpathSync(newDirectory()), "lab");
  withFiles(folder, { Dockerfile: "", "../secret": "", ...files });
  symlinkSync("..", join(folder, "way-out"));
  return folder;
}

function rewrite(folder: string, leader: object, rest: object = {}) {
  const plan = { needed: new Set(["leader"]), nodes: [] } as unknown as Plan;
  const place = { project: "graded", folder, copies: newDirectory() };
  const { file, leftOut } = projectOf({ ...rest, services: { leader } }, plan, place, {});
  const saved = JSON.parse(JSON.stringify(file));
  return { saved, leader: saved.services.leader, leftOut: [...leftOut] };
}

test.each([
  ["privileged", true],
  ["cap_add", ["SYS_ADMIN"]],
  ["pid", "host"],
  ["devices", ["/dev/sda"]],
  ["volumes_from", ["container:database"]],
  ["extra_hosts", ["home:host-gateway"]],
  ["secrets", ["key"]],
  ["a_future_setting", 1],
])("the setting %s is left out, and reported", (name, value) => {
  const { leader, leftOut } = rewrite(folderWith(), { command: ["serve"], [name]: value });
  expect(leader).not.toHaveProperty(name);
  expect([leader.command, leftOut]).toEqual([["serve"], [name]]);
});

test("only the folder's own files are mounted, as copies", () => {
  const folder = folderWith({ "code.js": "mine" });
  const outside = ["/var/run/docker.sock", `${folder}/../secret`, `${folder}/way-out/secret`];
  const { leader, leftOut } = rewrite(folder, {
    volumes: [
      `${folder}/code.js:/code.js:rw`,
      "data:/data:rw",
      ...outside.map((source) => `${source}:/host:ro`),
      { type: "bind", source: "/", target: "/host" },
      { type: "volume", source: "/etc", target: "/host" },
    ],
  });
  const [code, ...others] = leader.volumes;
  expect(code.source).not.toStartWith(folder);
  expect(readFileSync(code.source, "utf8")).toBe("mine");
  expect(others).toEqual([{ type: "volume", source: "data", target: "/data" }]);
  expect(leftOut).toEqual([...outside, "/", "/etc"].map((path) => `the mount of ${path}`));
});

test("volumes, networks and secrets lose what ties them to the host", () => {
  const { saved } = rewrite(
    folderWith(),
    {},
    {
      volumes: { data: { driver_opts: { type: "none", o: "bind", device: "/" } } },
      networks: { lan: { external: true, name: "host", driver: "macvlan" } },
      secrets: { key: { file: "/etc/shadow" } },
    },
  );
  expect({ ...saved, services: undefined }).toEqual({
    volumes: { data: {} },
    networks: { lan: {} },
  });
});

test("a build gets no network, key or variable of the host", () => {
  const context = folderWith();
  const build = { context, network: "host", ssh: ["default"], args: { A: "1", TOKEN: null } };
  const { leader, leftOut } = rewrite(context, { build, environment: { TOKEN: null } });
  expect(leader.build).toEqual({ context, args: { A: "1" } });
  expect(leader.environment).not.toHaveProperty("TOKEN");
  expect(leftOut).toEqual(["build.network", "build.ssh"]);
});

test.each([
  ["its parent", (folder: string) => ({ context: dirname(folder) })],
  ["a link", (folder: string) => ({ context: join(folder, "way-out") })],
  ["a Dockerfile", (context: string) => ({ context, dockerfile: "way-out/secret" })],
  ["a URL", () => ({ context: "https://example.com/lab.git" })],
])("a build that leaves the folder through %s is refused", (_, buildIn) => {
  const folder = folderWith();
  expect(() => rewrite(folder, { build: buildIn(folder) })).toThrow("lies outside the folder");
});

test.each<Record<string, string>>([
  { "compose.yaml": "services: {a: {env_file: ../secret}}" },
  { "compose.yaml": "services: {a: {env_file: [{path: way-out/secret}]}}" },
  { "compose.yaml": `services: {a: {env_file: ["\${HOME}/secret"]}}` },
  { "compose.yaml": "x-a: &a {label_file: ~/secret}\nservices: {a: {<<: *a}}" },
  { "compose.yaml": "services: {a: {extends: {file: ../secret, service: a}}}" },
  { "compose.yaml": "", "compose.override.yaml": "include: [../secret]" },
  { "compose.yaml": "include: [a/part.yaml]", "a/part.yaml": "x: {env_file: ../../secret}" },
])("Compose may not read a file outside the folder: %j", (files) => {
  expect(() => checkReferences(findSubmission(folderWith(files)))).toThrow("outside the folder");
});

test.each([
  ["services: {a: {env_file: !!binary Li4vc2VjcmV0}}", "YAML tag"],
  ["include: [{path: [part.yaml, a/part.yaml]}]", "several folders"],
  ["include: [{path: a/part.yaml, project_directory: .}]", "project_directory"],
])("a path that Compose would resolve in another way is refused: %s", (text, why) => {
  expect(() => checkReferences(findSubmission(folderWith({ "compose.yaml": text })))).toThrow(why);
});

test("Compose may read files anywhere in the folder", () => {
  const folder = folderWith({
    "deploy/compose.yaml": "services: {a: {env_file: ../.env, extends: {file: compose.yaml}}}",
  });
  expect(() => checkReferences(findSubmission(folder))).not.toThrow();
});

test("Compose reads the file without the user's variables", async () => {
  process.env.GRADER_TOKEN = "secret";
  const compose = ["sh", "-c", 'echo "version: x$GRADER_TOKEN$QUORUM"'];
  const submission = findSubmission(folderWith({ "compose.yaml": "" }));
  const config = await readConfig(compose, submission, AbortSignal.any([]), { QUORUM: "3" });
  delete process.env.GRADER_TOKEN;
  expect(config.version).toBe("x3");
});
