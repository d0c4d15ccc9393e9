/**
 * Rewrites a Compose project so that it shares no name, port or writable file with the original,
 * and reaches nothing on the host. A submission is a stranger's file, so only listed settings stay.
 */
import { cpSync, existsSync, mkdirSync } from "node:fs";
import { isAbsolute, join, relative, resolve } from "node:path";
import { showKey } from "../../cli/io/output.ts";
import type {
  Build,
  Config,
  Environment,
  Mount,
  Service,
  Services,
  Volume,
} from "./compose-file.ts";
import type { Plan } from "./compose-plan.ts";
import { isInside, realPath } from "./paths.ts";
import { untestable } from "./system.ts";

/** The settings of a service that affect only its own container. */
const HARMLESS = [
  ...["command", "entrypoint", "working_dir", "user", "init", "tty", "stdin_open", "platform"],
  ...["hostname", "domainname", "expose", "depends_on", "links", "stop_signal"],
  ...["stop_grace_period", "read_only", "tmpfs", "cap_drop", "cpus", "mem_limit", "shm_size"],
];
/** The settings of a service that the grader rewrites, or that Compose has already applied. */
const REPLACED = [
  ...["image", "build", "pull_policy", "container_name", "restart", "healthcheck", "logging"],
  ...["environment", "env_file", "ports", "volumes", "networks", "profiles"],
];
const HARMLESS_IN_BUILD = ["dockerfile_inline", "target", "no_cache"];
const REPLACED_IN_BUILD = ["context", "dockerfile", "args", "tags"];
const VOLUME_NAME = /^\w[\w.-]*$/;

/** Run health checks often, because every round waits for them. The retries allow a slow start. */
const HEALTH_CHECK_PACE = { interval: "2s", retries: 30 };
/** Readable by `docker logs`, and too small to fill the disk. */
const LOGGING = { driver: "json-file", options: { "max-size": "1m" } };
/**
 * Turns off Python's bytecode cache. Its files would belong to root, and the grader could then not
 * remove its copies of the mounted folders.
 */
const NO_PYTHON_CACHE = { PYTHONDONTWRITEBYTECODE: "1" };
/** Folders that are not copied, because they are large and of no use inside a container. */
const NOT_COPIED = /[\\/](\.git|\.?venv)$/;

export interface Place {
  /** The new project's name. */
  readonly project: string;
  /** The submission's folder. */
  readonly folder: string;
  /** The folder for copies of the files that it mounts. */
  readonly copies: string;
}

export interface Project {
  /** The new Compose file. Fields that are undefined disappear when it is saved as JSON. */
  readonly file: object;
  /** The images that it builds. */
  readonly images: ReadonlySet<string>;
  /** Describes each setting that it lacks. */
  readonly leftOut: ReadonlySet<string>;
}

/** Sets `variables` in every service, and copies the mounted files. */
export function projectOf(
  config: Config,
  plan: Plan,
  place: Place,
  variables: Environment,
): Project {
  const kept = Object.entries(config.services).filter(([name]) => plan.needed.has(name));
  const keptServices = kept.map(([, service]) => service);
  const images = new Set<string>();
  const leftOut = new Set<string>();
  const services: Record<string, object> = {};
  for (const [name, service] of kept) {
    const build = buildOf(service, config.services);
    const image = build && imageNameOf(build, place.project);
    // Services with the same build share an image, which only the first of them builds.
    const buildsImage = image !== undefined && !images.has(image);
    if (buildsImage) images.add(image);
    services[name] = {
      ...harmlessPartOf(service, HARMLESS, REPLACED, (setting) => leftOut.add(showKey(setting))),
      image: image ?? service.image,
      build: build && buildsImage ? harmlessBuild(build, place.folder, leftOut) : undefined,
      container_name: containerNameOf(name, place.project),
      // A silent restart after a crash would look like lost writes.
      restart: "no",
      healthcheck: healthCheckOf(name, service, keptServices),
      logging: LOGGING,
      environment: { ...withValues(service.environment), ...variables, ...NO_PYTHON_CACHE },
      ports: publishedPortsOf(name, plan),
      volumes: service.volumes?.flatMap((volume) => mountOf(volume, place, leftOut) ?? []),
      networks: networksOf(name, service),
    };
  }
  const file = {
    version: config.version,
    services,
    // Drop `name` and `external`, so that the networks and volumes belong to the new project.
    networks: mapValues(config.networks ?? {}, (network) => ({
      ipam: network?.ipam && { config: network.ipam.config },
    })),
    volumes: mapValues(config.volumes ?? {}, () => ({})),
  };
  return { file, images, leftOut };
}

/** Calls `report` with each setting that is in neither list. */
function harmlessPartOf(
  settings: object,
  harmless: readonly string[],
  replaced: readonly string[],
  report: (setting: string) => void,
): object {
  const entries = Object.entries(settings).filter(([name]) => !replaced.includes(name));
  for (const [name] of entries) if (!harmless.includes(name)) report(name);
  return Object.fromEntries(entries.filter(([name]) => harmless.includes(name)));
}

function harmlessBuild(build: Build, folder: string, leftOut: Set<string>): object {
  const context = buildInput(unescaped(build.context), folder);
  const dockerfile = buildInput(
    resolve(context, unescaped(build.dockerfile ?? "Dockerfile")),
    folder,
  );
  const report = (setting: string) => leftOut.add(showKey(`build.${setting}`));
  return {
    ...harmlessPartOf(build, HARMLESS_IN_BUILD, REPLACED_IN_BUILD, report),
    context: escaped(context),
    dockerfile: build.dockerfile && escaped(relative(context, dockerfile)),
    args: withValues(build.args),
  };
}

/** Returns the path without symbolic links. */
function buildInput(path: string, folder: string): string {
  const real = realPath(path);
  if (isAbsolute(path) && isInside(real, folder)) return real;
  throw untestable(
    `The build reads ${showKey(path)}, which lies outside the folder. ` +
      "Grade a folder that contains it, or start the nodes yourself and give --leader URL.",
  );
}

/** Compose would fill a variable without a value from the grader's own environment. */
function withValues(variables: Environment = {}): Environment {
  return Object.fromEntries(Object.entries(variables).filter(([, value]) => value !== null));
}

/** A Compose file doubles each dollar sign that does not start a variable. */
function escaped(path: string): string {
  return path.replaceAll("$", () => "$$");
}

function unescaped(path: string): string {
  return path.replaceAll("$$", "$");
}

export function containerNameOf(service: string, project: string): string {
  return `${project}-${service}`;
}

function imageNameOf(build: object, project: string): string {
  return `${project}-${Bun.hash.crc32(JSON.stringify(build))}`;
}

/** The service's own build, or that of the service which builds its image. */
function buildOf(service: Service, services: Services): Build | undefined {
  if (service.build) return service.build;
  const builder = Object.values(services).find(
    ({ image, build }) => build && image === service.image,
  );
  return builder?.build;
}

/** A health check runs only if another service waits for it. */
function healthCheckOf(name: string, service: Service, all: readonly Service[]): object {
  const isAwaited = all.some((other) => other.depends_on?.[name]?.condition === "service_healthy");
  if (!isAwaited) return { disable: true };
  return { ...service.healthcheck, ...HEALTH_CHECK_PACE };
}

/** Publishes each node's port on the loopback interface only. Docker picks a free host port. */
function publishedPortsOf(service: string, plan: Plan): string[] {
  const nodes = plan.nodes.filter((node) => node.service === service);
  return nodes.map(({ port }) => `127.0.0.1::${port}`);
}

/** The container's original name becomes an alias, because other services may call it by that. */
function networksOf(name: string, service: Service): object {
  return mapValues(service.networks ?? { default: null }, (network) => {
    const aliases = new Set(network?.aliases);
    aliases.add(service.container_name ?? name);
    return { ipv4_address: network?.ipv4_address, aliases: [...aliases] };
  });
}

/** Files in the submission's folder are replaced by copies, and other host files are left out. */
function mountOf(volume: Volume, place: Place, leftOut: Set<string>): Volume | undefined {
  const { type, source, target } = typeof volume === "string" ? parseMount(volume) : volume;
  if (type === "tmpfs" || (type === "volume" && !source)) return { type, target };
  if (type === "volume" && VOLUME_NAME.test(source ?? "")) return { type, source, target };

  const given = unescaped(source ?? "");
  const path = realPath(given);
  if (!isAbsolute(given) || !isInside(path, place.folder)) {
    leftOut.add(`the mount of ${showKey(given)}`);
    return undefined;
  }
  const copy = join(place.copies, String(Bun.hash.crc32(relative(place.folder, path))));
  copyOnce(path, copy);
  return { type: "bind", source: copy, target };
}

/** Reads `TARGET` or `SOURCE:TARGET[:MODE]`. */
function parseMount(text: string): Mount {
  const [first = "", target] = text.split(":");
  if (target === undefined) return { type: "volume", target: first };
  return { type: isAbsolute(first) ? "bind" : "volume", source: first, target };
}

/** Services that mount the same source share its copy. A missing source becomes an empty folder. */
function copyOnce(source: string, copy: string): void {
  if (existsSync(copy)) return;
  if (!existsSync(source)) {
    mkdirSync(copy, { recursive: true });
    return;
  }
  cpSync(source, copy, {
    recursive: true,
    verbatimSymlinks: true,
    filter: (path) => !NOT_COPIED.test(path),
  });
}

function mapValues<T, U>(record: Record<string, T>, map: (value: T) => U): Record<string, U> {
  const entries = Object.entries(record).map(([name, value]) => [name, map(value)]);
  return Object.fromEntries(entries);
}
