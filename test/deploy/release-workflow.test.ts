/** The release workflow: the order of its jobs, and its shell steps without Docker and GitHub. */
import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { read } from "../architecture/sources.ts";
import { withFiles } from "../support/data/directories.ts";
import { hasLinux } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

interface Step {
  readonly run?: string;
  readonly uses?: string;
  readonly if?: string;
  readonly with?: Record<string, string>;
}

interface Job {
  readonly needs: string | string[];
  readonly if?: string;
  readonly uses?: string;
  readonly with?: Record<string, string>;
  readonly "runs-on": string;
  readonly steps: readonly Step[];
  readonly strategy: {
    readonly "fail-fast": boolean;
    readonly matrix: { readonly include: readonly { platform: string; runner: string }[] };
  };
}

function jobsOf<Name extends string>(workflow: string): Record<Name, Job> {
  const text = read(`.github/workflows/${workflow}.yml`);
  return (Bun.YAML.parse(text) as { jobs: Record<Name, Job> }).jobs;
}

type Experimental = "build-experimental" | "try-experimental";
type Chart = "chart-scenarios" | "chart";
const jobs = jobsOf<"build" | "tests" | Experimental | "images" | "publish" | Chart>("release");
const newDirectory = temporaryDirectories();

/** Runs a script as a step with `shell: bash` does, in a new folder that has these files. */
function runStep(script: string, files: Record<string, string>, variables: object = {}) {
  const cwd = withFiles(newDirectory(), files);
  const github = { GITHUB_REF_NAME: "v1.0.0", GITHUB_REPOSITORY: "Owner/kvnode" };
  const env = { ...github, PATH: process.env.PATH, ...variables };
  const result = Bun.spawnSync(["bash", "-eo", "pipefail", "-c", script], { cwd, env });
  return { cwd, code: result.exitCode, calls: `${result.stdout}` };
}

const scriptOf = (job: Job) => job.steps.findLast(({ run }) => run)?.run;

describe("the production executable", () => {
  test("is built on Linux, and the tests get the artifact that is published", () => {
    expect(jobs.build["runs-on"]).toStartWith("ubuntu");
    expect(jobs.build.steps.at(-1)?.with?.name).toBe("release-linux-x64");
    expect(jobs.tests).toMatchObject({ needs: "build", with: { artifact: "release-linux-x64" } });
    const { linux, compose } = jobsOf<"linux" | "compose">("ci");
    for (const job of [linux, compose]) {
      expect(job.steps.some(({ uses }) => uses?.includes("download-artifact"))).toBe(true);
      expect(scriptOf(job)).toBe('cmp "$TEST_EXECUTABLE" dist/kvnode');
    }
  });

  test.if(hasLinux("GNU install")).each([
    { TEST_EXECUTABLE: "published", tested: "the release's file" },
    { TEST_EXECUTABLE: "", tested: "a new build" },
  ])("TEST_EXECUTABLE decides that .ci/run tests $tested", ({ tested, ...variables }) => {
    const files = {
      ".ci/run": read(".ci/run"),
      ".ci/install-tools.sh": "",
      "dist/built": "echo a new build",
      published: `echo "the release's file"`,
    };
    const script = `
      npm() { if [[ $* = *build* ]]; then install dist/built dist/kvnode; else dist/kvnode; fi; }
      git() { :; }
      export -f npm git
      bash .ci/run test:long`;
    expect(runStep(script, files, variables)).toMatchObject({ code: 0, calls: `${tested}\n` });
  });
});

describe("an experimental platform", () => {
  const platforms = read("scripts/release.ts").match(/(?<=")(linux|darwin|windows)-[\w-]+(?=")/g);

  test.each(["build-experimental", "try-experimental"] as const)("has its own job in %s", (job) => {
    const { strategy } = jobs[job];
    const listed = strategy.matrix.include.map(({ platform }) => platform);
    expect(["linux-x64", ...listed]).toEqual([...(platforms ?? [])]);
    expect(strategy["fail-fast"]).toBe(false);
  });

  test("is built on Linux, unless macOS must sign it", () => {
    for (const { platform, runner } of jobs["build-experimental"].strategy.matrix.include) {
      expect(runner).toStartWith(platform.startsWith("darwin") ? "macos" : "ubuntu");
    }
  });

  test("joins the release only after it has passed", () => {
    expect(jobs["build-experimental"].steps.at(-1)?.with?.name).not.toStartWith("release-");
    const upload = jobs["try-experimental"].steps.at(-1);
    expect(upload?.with?.name).toStartWith("release-");
    expect(upload?.if).toBeUndefined();
  });

  test.each([
    ["try-experimental", "version"],
    ["images", "tests"],
    ["publish", "tests"],
  ] as const)("cannot keep %s from running once %s has passed", (job, required) => {
    expect(jobs[job].if).toBe(`\${{ !cancelled() && needs.${required}.result == 'success' }}`);
    expect([jobs[job].needs].flat()).toContain(required);
  });
});

test("the chart is pushed once its images are published and its scenarios pass", () => {
  const required = ["publish", "chart-scenarios"];
  const passed = required.map((job) => `needs.${job}.result == 'success'`).join(" && ");
  expect(jobs.chart).toMatchObject({ needs: required, if: `\${{ !cancelled() && ${passed} }}` });
  const called = Bun.YAML.parse(read(String(jobs["chart-scenarios"].uses)));
  expect(called).toHaveProperty("on.workflow_call");
  expect(called).toHaveProperty("name", "kubernetes");
});

describe.if(hasLinux("Bash 4"))("the step that builds the images", () => {
  const files = { LICENSE: "MIT", "dist/release/kvnode-linux-arm64": "echo notices" };
  const build = (inImage: string) => {
    const docker = `docker() { if [ "$4" = cat ]; then cat ${inImage}; else echo "$@"; fi; }`;
    const variables = { PLATFORM: "linux-arm64", PROCESSOR: "arm64" };
    return runStep(`${docker}\n${scriptOf(jobs.images)}`, files, variables);
  };

  test("provides every file that the Dockerfiles copy from their first stage", () => {
    const { cwd, code, calls } = build("dist/stage/build/dist/kvnode");
    expect(code).toBe(0);
    expect(calls.match(/^build --build-context build=dist\/stage /gm)).toHaveLength(2);
    const dockerfiles = read("Dockerfile") + read("deploy/redis.Dockerfile");
    const copied = dockerfiles.match(/(?<=^COPY --from=build.* )\/build\/\S+/gm) ?? [];
    expect(copied).toContain("/build/dist/kvnode");
    expect(copied.filter((path) => !existsSync(join(cwd, "dist/stage", path)))).toEqual([]);
    expect(calls).toEndWith("push ghcr.io/owner/kvnode-redis:1.0.0-arm64\n");
    expect(readFileSync(join(cwd, "dist/images/arm64"), "utf8")).toBe("1.0.0-arm64\n");
  });

  test("pushes no image that contains another executable", () => {
    const { cwd, code, calls } = build("LICENSE");
    expect(code).toBe(1);
    expect(calls).not.toContain("push");
    expect(existsSync(join(cwd, "dist/images/arm64"))).toBe(false);
  });
});

describe.if(hasLinux("Bash 4"))("the step that publishes", () => {
  /** These print their arguments instead of publishing anything. */
  const PUBLISHERS = `
    docker() { echo "$@"; }
    gh() { if [ "$2" = list ]; then printf '%s\\n' $PUBLISHED; else echo "$@"; fi; }
  `;
  const FILES = ["LICENSES-OF-OTHERS", "kvnode-1.0.0.tgz", "kvnode-darwin-x64", "kvnode-linux-x64"];

  function publish(processors: string[], variables: object = {}) {
    const files = Object.fromEntries([
      ...[...FILES, "SHA256SUMS"].map((name) => [`dist/release/${name}`, name]),
      ...processors.map((name) => [`dist/images/${name}`, `1.0.0-${name}\n`]),
    ]);
    return runStep(PUBLISHERS + scriptOf(jobs.publish), files, variables);
  }

  test("writes a checksum for each published file, and for no other", () => {
    const { cwd, calls } = publish(["amd64"]);
    const published = calls.match(/(?<=dist\/release\/)\S+/g);
    expect(published?.toSorted()).toEqual([...FILES, "SHA256SUMS"].toSorted());
    const sums = FILES.map((name) => `${Bun.SHA256.hash(name, "hex")}  ${name}\n`);
    expect(readFileSync(join(cwd, "dist/release/SHA256SUMS"), "utf8")).toBe(sums.join(""));
  });

  test.each([[["amd64", "arm64"]], [["amd64"]]])("tags the images of %p", (processors) => {
    const { calls } = publish(processors);
    for (const name of ["ghcr.io/owner/kvnode", "ghcr.io/owner/kvnode-redis"]) {
      const sources = processors.map((processor) => `${name}:1.0.0-${processor}`);
      expect(calls).toContain(`--tag ${name}:latest ${sources.join(" ")}\n`);
    }
  });

  test("publishes nothing without the amd64 images", () => {
    const calls = expect.stringMatching(/^::error::.*\n$/);
    expect(publish(["arm64"])).toMatchObject({ code: 1, calls });
  });

  test.each([
    { tag: "v0.9.0", published: "", latest: true, prerelease: false },
    { tag: "v1.10.0", published: "v1.9.0 v0.9.0", latest: true, prerelease: false },
    { tag: "v1.9.2", published: "v1.9.1 v1.10.0", latest: false, prerelease: false },
    { tag: "v1.0.0-rc.1", published: "v0.9.0", latest: false, prerelease: true },
  ])("whether $tag becomes the latest release is $latest", ({ tag, published, ...expected }) => {
    const { calls } = publish(["amd64"], { GITHUB_REF_NAME: tag, PUBLISHED: published });
    for (const image of ["ghcr.io/owner/kvnode", "ghcr.io/owner/kvnode-redis"]) {
      expect(calls).toContain(`--tag ${image}:${tag.slice(1)} `);
      expect(calls.includes(`--tag ${image}:latest `)).toBe(expected.latest);
    }
    expect(calls).toEndWith(`--prerelease=${expected.prerelease} --latest=${expected.latest}\n`);
  });
});
