/** Runs a submission's Compose file as a project of its own, and removes that again. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { UsageError } from "#base/exit-code.ts";
import { printNote } from "../../cli/io/output.ts";
import { planOf } from "./compose-plan.ts";
import { type Config, projectOf } from "./compose-project.ts";
import { execute } from "./docker.ts";
import type { Node } from "./exchange.ts";
import { unique } from "./probe.ts";
import { type Context, quorumsFor, type System, untestable } from "./system.ts";

const VERBS = { freeze: "pause", thaw: "unpause", kill: "kill", start: "start" };
const BUILD_MS = 600_000;

async function readProject(given: string, options: Context["options"], signal: AbortSignal) {
  const fault = options.freeze ?? options.thaw ?? options.kill ?? options.start ?? options.restart;
  if (fault) throw new UsageError("Commands such as --freeze need --leader URL, and no folder.");
  if (!fs.existsSync(given)) throw untestable(`${given} does not exist.`);
  const path = fs.realpathSync(given);
  const folder = fs.statSync(path).isDirectory() ? path : dirname(path);
  // Compose itself would go on to search the parent folders.
  const isCompose = (name: string) => /^(docker-)?compose\.ya?ml$/.test(name);
  const missing = `${folder} has no Compose file. Name the file, or give --leader URL.`;
  if (folder === path && !fs.readdirSync(folder).some(isCompose)) throw untestable(missing);
  await execute("Connecting to Docker", ["docker", "ps", "--quiet"]);
  const plugin = await execute("", ["docker", "compose", "version"]).catch(() => "");
  const project = `kvnode-grade-${unique()}`;
  const compose = [...(plugin ? ["docker", "compose"] : ["docker-compose"]), "-p", project];
  const command = [...compose, ...(folder === path ? [] : ["-f", path]), "config"];
  const text = await execute("Reading the Compose file", command, { cwd: folder, signal });
  return { compose, project, folder, config: Bun.YAML.parse(text) as Config };
}

/** Builds the images. `up` replaces all nodes and their data, which may hold the old quorum. */
async function buildProject(given: string, { options, signal, undo }: Context) {
  const { compose, project, folder, config } = await readProject(given, options, signal);
  const plan = planOf(config.services ?? {}, options);
  const scratch = fs.mkdtempSync(join(tmpdir(), "kvnode-grade-"));
  const path = join(scratch, "compose.json");
  const run = (what: string, words: string, limits = {}) =>
    execute(what, [...compose, "-f", path, ...words.split(" ")], limits);
  const save = (variables: object) => {
    const place = { project, folder, copies: join(scratch, unique()) };
    const { file, images } = projectOf(config, plan, place, variables);
    fs.writeFileSync(path, JSON.stringify(file));
    return images;
  };
  const atEnd = (step: () => Promise<unknown>) =>
    undo.defer(async () => void (await step().catch((error) => printNote(error.message))));
  const down = () => run(`Removing ${project}`, "down --volumes --timeout 0");
  atEnd(() => fs.promises.rm(scratch, { recursive: true }));
  // After a failed build, there is no image to remove.
  for (const image of save({})) atEnd(() => execute("", ["docker", "rmi", image]).catch(() => {}));
  // After Ctrl-C or the time limit has stopped Compose, the engine may still start containers.
  const containers = [...plan.needed].map((name) => `${project}-${name}`);
  const remove = () => execute("", ["docker", "rm", "-fv", ...containers]).then(down, down);
  atEnd(() => remove().then(remove, remove));
  printNote(`Building ${folder}.`);
  await run("The build", "build --force-rm", { signal, timeout: BUILD_MS });
  const up = async (variables: object, signal: AbortSignal) => {
    if (plan.leader.address) await down();
    save(variables);
    await run("Starting the containers", "up --detach --no-build", { signal });
  };
  return { ...plan, project, up };
}

export async function composeSystem(given: string, context: Context): Promise<System> {
  const { options, findings } = context;
  const built = await buildProject(given, context);
  const { leader, followers, nodes, quorumVariable, delay } = built;
  const delayMs = options.delay ?? delay?.safeMs ?? 1_000;
  const [first, ...others] = nodes.map(({ service, port }) => `${service}:${port}`);
  findings.assume(`${first} leads (--leader), and ${others.join(", ")} follow (--followers).`);
  if (quorumVariable) findings.assume(`${quorumVariable} sets the quorum (--quorum-variable).`);
  if (!delay) findings.assume(`The delay is 0–${delayMs} ms (--delay, --delay-variables).`);
  const delaysIn = (unit = "") => {
    if (delay === undefined) return {};
    const { min, max, suffix } = delay;
    if (unit === "unknown") return { [min]: "1", [max]: "2" };
    findings.assume(`${min} and ${max} are in ${unit} (--delay-variables, --delay-unit).`);
    findings.assume(`They delay each send by 0 to ${delayMs} ms (--delay).`);
    return { [min]: `0${suffix}`, [max]: unit === "s" ? `${delayMs / 1_000}` : delayMs + suffix };
  };
  const docker = (verb: string, { id }: Node, ...rest: string[]) =>
    execute(`docker ${verb}`, ["docker", verb, `${built.project}-${id.split(":")[0]}`, ...rest]);
  const logOf = (node: Node) => docker("logs", node, "--tail=10").catch(() => "");
  const locate = async (node: Node) => {
    const port = nodes.find((each) => each === node)?.port ?? "";
    const address = /127\.0\.0\.1:\d+/.exec(await docker("port", node, port).catch(() => ""));
    if (address === null) throw untestable(`${node.id} has exited.\n${await logOf(node)}`);
    node.address = `http://${address[0]}`;
  };
  return {
    ...{ leader, followers, delayMs, logOf, delayUnit: delay?.unit ?? "" },
    quorums: options.quorum ? [options.quorum] : quorumsFor(followers.length),
    faults: nodes.every(({ id, service }) => id === service) ? ["freeze", "kill"] : [],
    async start(this: System, quorum, signal) {
      const setting = quorumVariable ? { [quorumVariable]: String(quorum) } : {};
      await built.up({ ...setting, ...delaysIn(this.delayUnit) }, signal);
      await Promise.all(nodes.map(locate));
    },
    act: (at, how) => docker(VERBS[how], at).then<unknown>(() => how === "start" && locate(at)),
  };
}
