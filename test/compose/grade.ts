/** Tests `kvnode grade FOLDER` with real containers. Only `npm run test:compose` runs it. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SUBMISSIONS, type Submission, type SubmissionName } from "../grade/catalog.ts";
import { checksWith, expectResults, resultsOf } from "../grade/results.ts";
import { FOLDER } from "../grade/running.ts";
import { freePort } from "../support/processes/free-port.ts";
import { type KvnodeProcess, startKvnode } from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { composeOrSkip, MINUTES, run } from "./docker.ts";

await composeOrSkip();
setDefaultTimeout(15 * MINUTES);

const newDirectory = temporaryDirectories();
const DOCKER_SETTINGS = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => name.startsWith("DOCKER_")),
) as Record<string, string>;

function folderOf(name: SubmissionName): string {
  const { program, design, api = "kv" }: Submission = SUBMISSIONS[name];
  const folder = join(newDirectory(), "Lab 4");
  cpSync(join(FOLDER, program), folder, { recursive: true });
  writeFileSync(join(folder, ".env"), `VARIANT=${name}\nAPI=${api}\n`);
  if (design) edit(join(folder, "Dockerfile"), "server.mjs", design);
  return folder;
}

function edit(file: string, from: string, to: string): void {
  const text = readFileSync(file, "utf8");
  expect(text).toContain(from);
  writeFileSync(file, text.replace(from, to));
}

function contentsOf(folder: string): string[][] {
  return readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]);
}

/** The names of all containers, networks, volumes and images. */
async function resources(): Promise<string> {
  const lists = await Promise.all([
    run("docker", "ps", "--all", "--format", "{{.Names}}"),
    run("docker", "network", "ls", "--format", "{{.Name}}"),
    run("docker", "volume", "ls", "--format", "{{.Name}}"),
    run("docker", "images", "--format", "{{.Repository}}"),
  ]);
  return lists.join("\n");
}

type Meanwhile = (grader: KvnodeProcess, project: string) => Promise<void>;

/** Runs the command, and checks that it leaves nothing behind. Others may share the engine. */
async function grade(path: string, meanwhile?: Meanwhile, flags = ["--quorum", "3"]) {
  const TMPDIR = newDirectory();
  const env = { ...DOCKER_SETTINGS, TMPDIR };
  const grader = startKvnode(["grade", "--json", path, ...flags], { env });
  const project = await waitUntil(
    () => {
      const [file] = new Bun.Glob("*/compose.json").scanSync(TMPDIR);
      if (file === undefined) throw new Error(grader.stderr());
      return /kvnode-grade-[\da-f]{8}/.exec(readFileSync(join(TMPDIR, file), "utf8"))?.[0];
    },
    { what: "the project's name", timeoutMs: 2 * MINUTES },
  );
  const [finished] = await Promise.all([grader.finished, meanwhile?.(grader, project)]);
  expect(await resources()).not.toMatch(new RegExp(`${project}|kv-network|kv-leader`));
  expect(readdirSync(TMPDIR)).toEqual([]);
  return finished;
}

/** Resolves to the published ports of the project's containers, once one has this status. */
function untilContainer(project: string, status: string): Promise<string> {
  const filters = ["--filter", `name=${project}`, "--filter", `status=${status}`];
  const ports = () => run("docker", "ps", ...filters, "--format", "{{.Ports}}");
  return waitUntil(ports, { what: `a ${status} container`, timeoutMs: 5 * MINUTES });
}

test("kvnode's own Compose file passes every check, at every quorum", async () => {
  expectResults(await grade(".", undefined, []), {});
});

test.each<SubmissionName>(["flask", "cancels-sends", "counts-failures"])(
  "the folder of %s gets the same results as its processes, and is not changed",
  async (name) => {
    const submission: Submission = SUBMISSIONS[name];
    const folder = folderOf(name);
    const before = contentsOf(folder);
    expectResults(await grade(folder), submission);
    expect(contentsOf(folder)).toEqual(before);
  },
);

test("WRITE_QUORUM is preferred to another variable with QUORUM in its name", async () => {
  const folder = folderOf("two-phase");
  edit(join(folder, "compose.yaml"), "ROLE: leader", "ROLE: leader\n      MAX_QUORUM: 5");
  const finished = await grade(folder);
  expectResults(finished, {});
  expect(resultsOf(finished).assumptions.join("\n")).toContain("WRITE_QUORUM sets");
});

test("if the program ignores WRITE_QUORUM, the variable that it uses is found", async () => {
  const folder = folderOf("node");
  edit(join(folder, "plumbing.mjs"), "env.WRITE_QUORUM", "env.SYNC_QUORUM");
  // Needing two followers at quorum 3 looks like a leader that counts itself.
  edit(join(folder, "compose.yaml"), "ROLE: leader", "ROLE: leader\n      SYNC_QUORUM: 2");
  const finished = await grade(folder);
  expectResults(finished, {});
  expect(resultsOf(finished).assumptions.join("\n")).toContain("SYNC_QUORUM sets");
});

test("if no likely quorum variable has an effect, it asks for the right one", async () => {
  const folder = folderOf("node");
  // The program then uses its default.
  edit(join(folder, "compose.yaml"), "WRITE_QUORUM:", "UNUSED_QUORUM:");
  const { code, stderr } = await grade(folder);
  expect(code).toBe(3);
  expect(stderr).toContain("Give --quorum-variable NAME.");
});

test("a quorum that Compose puts into the command is set there too", async () => {
  const folder = folderOf("node");
  edit(join(folder, "plumbing.mjs"), "env.WRITE_QUORUM", "argv[2]");
  const command = `command: bun server.mjs \${WRITE_QUORUM:-5}`;
  edit(join(folder, "compose.yaml"), "build: .", `build: .\n    ${command}`);
  expectResults(await grade(folder), {});
});

test("a timeout in the code that suits the submission's own delay is not a failure", async () => {
  const folder = folderOf("node");
  // This variant gives up after 150 ms, which is half of the delay that the grader sets at first.
  edit(join(folder, ".env"), "VARIANT=node", "VARIANT=fixed-timeout");
  edit(join(folder, "compose.yaml"), "MAX_DELAY: 1000", "MAX_DELAY: 10");
  const finished = await grade(folder);
  expect(checksWith("fail", finished), finished.stdout).toEqual([]);
  expect(checksWith("pass", finished), finished.stdout).toContain("writes");
});

test("the containers get no privilege, file or variable of the host", async () => {
  const folder = folderOf("node");
  const outside = newDirectory();
  const reach = `privileged: true\n    pid: host\n    volumes: ["${outside}:/host"]`;
  edit(join(folder, "compose.yaml"), "build: .", `build: .\n    ${reach}`);
  edit(join(folder, "compose.yaml"), "ROLE: leader", `ROLE: leader\n      SEEN: x\${TMPDIR:-}`);
  let leader = "";
  const finished = await grade(folder, async (_, project) => {
    const format = "{{.HostConfig.Privileged}} {{.HostConfig.PidMode}}{{.Mounts}} {{.Config.Env}}";
    const inspect = () => run("docker", "inspect", "--format", format, `${project}-leader`);
    leader = await waitUntil(inspect, { what: "the leader", timeoutMs: 5 * MINUTES });
  });
  expect(leader).toMatch(/^false \[\] .*SEEN=x[ \]]/);
  expectResults(finished, {});
  expect(finished.stdout).toContain(`without pid, privileged and the mount of ${outside}.`);
});

test("a port of the Compose file may be in use", async () => {
  let requests = 0;
  const port = freePort();
  await using _ = Bun.serve({
    hostname: "127.0.0.1",
    port,
    fetch: () => Response.json(++requests),
  });
  const folder = folderOf("no-catch-up");
  edit(join(folder, "compose.yaml"), "9300:9300", `${port}:9300`);
  expectResults(await grade(folder), SUBMISSIONS["no-catch-up"]);
  expect(requests).toBe(0);
});

test("followers in one container leave the checks undecided that stop only some", async () => {
  const finished = await grade(join(folderOf("node"), "shared-container.yaml"));
  expectResults(finished, { undecided: ["quorum", "early-answer", "concurrency", "catch-up"] });
});

test("a Compose file that is not YAML is not tested", async () => {
  const folder = folderOf("node");
  edit(join(folder, "compose.yaml"), "services:", "services: [");
  const { finished } = startKvnode(["grade", folder], { env: DOCKER_SETTINGS });
  expect(await finished).toMatchObject({ code: 3, stderr: expect.stringContaining("yaml") });
});

test.each([
  ["does not build", "*.mjs", "missing.mjs"],
  ["exits at once", "server.mjs", "missing.mjs"],
])("a submission that %s is not tested, and its error is shown", async (_, from, to) => {
  const folder = folderOf("node");
  edit(join(folder, "Dockerfile"), from, to);
  const stderr = expect.stringContaining(to);
  expect(await grade(folder)).toMatchObject({
    code: 3,
    stdout: expect.stringContaining(to),
    stderr,
  });
});

test.each(["running", "paused"])("Ctrl-C at the first %s container removes all", async (status) => {
  let ports = "";
  const finished = await grade(folderOf("node"), async (grader, project) => {
    ports = await untilContainer(project, status);
    grader.kill("SIGINT");
  });
  expect(finished.code).toBe(130);
  expect(new Set(ports.match(/\S+(?=:\d+->)/g))).toEqual(new Set(["127.0.0.1"]));
});

test("Ctrl-C during the build ends the build", async () => {
  const folder = folderOf("node");
  edit(join(folder, "Dockerfile"), "WORKDIR", "RUN sleep 3600\nWORKDIR");
  const finished = await grade(folder, async (grader) => {
    await grader.untilPrinted("Building");
    grader.kill("SIGINT");
  });
  expect(finished.code).toBe(130);
});
