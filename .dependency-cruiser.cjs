/**
 * The import rules between folders. Dependencies point inward:
 *
 *   main → serving → http, redis, worker → routing → replication → links → api → entries → base
 *
 * A rule's comment is printed when the rule is violated. Some rules allow `type-only` imports,
 * because those create no dependency at run time. scripts/folder-cycles.mjs adds the rule that
 * folders form no cycle at any depth, which this tool can't express.
 */

/** A pattern that matches the files in these folders of src. */
const inside = (...names) => `^src/(${names.join("|")})/`;

/** Rules that allow `from` to import only `to`, and types from `toTypes`. */
function only({ name, comment, from, to, toTypes = [] }) {
  const allowed = [...to, ...toTypes];
  const rules = [{ name, comment, severity: "error", from, to: { pathNot: allowed } }];
  if (toTypes.length > 0) {
    const types = { path: toTypes, pathNot: to, dependencyTypesNot: ["type-only"] };
    rules.push({ name: `${name}-as-type`, comment, severity: "error", from, to: types });
  }
  return rules;
}

/** A rule that confines a library to one place, so that it is easy to replace. */
function library(name, path) {
  return {
    name: `${name}-in-one-place`,
    comment: `${name} may be imported only in its designated folders`,
    severity: "error",
    from: { path: "^src/", pathNot: path },
    to: { path: `^node_modules/${name}/` },
  };
}

/** The files of src/base that pure code may import: they use no clock, randomness or I/O. */
const PURE_BASE =
  "^src/base/(databases|arrays|codec|collection-types|deadline-heap|invariant|errors|hash|utf8|" +
  "binary-keys|packed-keys|block-list|bytes|duration|eviction|progress|value-bytes)\\.ts$";

/** The core replication logic. It depends only on its inputs, so a seed reproduces a run. */
const PURE_REPLICATION =
  "^src/replication/(" +
  "leader/(leader|progress|pending-writes|sequence-window|lag|admission|write-tracer)|" +
  "clock/reports|membership/(steps|sightings)|" +
  "follower/(follower|before|changes|incoming|own-state|room|snapshot|sorted-staging)|" +
  "follower/(watermark|uncommitted-tail|kept-removals)|founding|holding|votes|" +
  "tombstone-(dropper|limits)|assert-rule|" +
  "rollback/(positions|history|missing-writes)|" +
  "election/(preference|vote-count|state-merge))\\.ts$";

const OUTSIDE = ["^node_modules/", "^node:", "^bun(:|$)", "^[a-z_/]+$"];

/** The playground's bundler substitutes these for the runtime's modules and globals. */
const SHIMS = inside("playground/browser");

const CORE = ["api", "entries", "scheduling", "memory", "logging", "base"];

/** The other folders that each of these may import. `outside` adds packages and runtime modules. */
const LAYERS = {
  base: { to: [], outside: true },
  logging: { to: ["base"], outside: true },
  scheduling: { to: ["base"] },
  net: { to: ["scheduling", "base"], outside: true },
  memory: { to: ["net", "scheduling", "base"], outside: true },
  links: { to: CORE },
  watching: { to: CORE },
  storage: { to: ["net", ...CORE], outside: true },
  controller: { to: CORE },
  replication: { to: ["links", "watching", ...CORE] },
  routing: { to: ["replication", "engine", "links", ...CORE] },
  worker: { to: ["routing", "replication", "engine", "links", "watching", ...CORE] },
  simulation: {
    to: [
      "worker",
      "controller",
      "routing",
      "replication",
      "links",
      "transport",
      "storage",
      ...CORE,
    ],
    outside: true,
  },
  "redis/lua": { to: ["base"], outside: true },
  "lab/linearizability": { to: [] },
};

/** @type {import("dependency-cruiser").IConfiguration} */
module.exports = {
  forbidden: [
    {
      name: "no-circular",
      comment: "these files form an import cycle; merge them or extract the shared part",
      severity: "error",
      from: {},
      to: { circular: true },
    },
    {
      name: "no-orphans",
      comment: "this file is not imported and is not an entry point",
      severity: "error",
      from: { orphan: true, path: "^src/", pathNot: ["^src/main\\.ts$", SHIMS, "\\.d\\.ts$"] },
      to: {},
    },
    {
      name: "no-unresolvable",
      comment: "this import cannot be resolved",
      severity: "error",
      from: {},
      to: { couldNotResolve: true, pathNot: "^bun(:|$)" },
    },
    {
      name: "nothing-imports-main",
      comment: "main.ts is the entry point and must not be imported",
      severity: "error",
      from: {},
      to: { path: "^src/main\\.ts$" },
    },
    {
      name: "src-knows-no-tests",
      comment: "production code must not import tests, benchmarks or scripts",
      severity: "error",
      from: { path: "^src/" },
      to: { path: "^(test|bench|scripts)/" },
    },
    {
      name: "no-dev-dependency-in-src",
      comment: "a devDependency is not installed in production",
      severity: "error",
      from: { path: "^src/" },
      // Bun is the exception, because the executable contains it.
      to: {
        dependencyTypes: ["npm-dev"],
        dependencyTypesNot: ["type-only"],
        pathNot: "^node_modules/(bun|bun-types|@types/bun)/",
      },
    },
    {
      name: "no-undeclared-dependency",
      comment: "this package is not declared in package.json",
      severity: "error",
      from: { path: "^(src|test|bench|scripts)/" },
      to: { dependencyTypes: ["npm-no-pkg", "npm-unknown"] },
    },

    ...Object.entries(LAYERS).flatMap(([folder, { to, outside }]) =>
      only({
        name: `layer-of-${folder}`,
        comment: `src/${folder} may import only ${[folder, ...to].join(", ")}; inject the rest`,
        from: { path: inside(folder) },
        to: [inside(folder, ...to), ...(outside ? OUTSIDE : [])],
      }),
    ),
    ...only({
      name: "config-only-parses",
      comment: "src/config may import only base, and the rules that settings share with requests",
      from: { path: inside("config") },
      to: [inside("config", "base"), "^src/api/(default-quorum|event-flags)\\.ts$", ...OUTSIDE],
    }),
    ...only({
      name: "entries-are-pure",
      comment: "src/entries holds a replica's in-memory data and may import only PURE_BASE",
      from: { path: inside("entries") },
      to: [inside("entries"), PURE_BASE],
    }),
    ...only({
      name: "api-declares-interfaces",
      comment: "src/api declares interfaces and may import only entries and PURE_BASE",
      from: { path: inside("api") },
      to: [
        inside("api", "entries"),
        PURE_BASE,
        // The slow log and write traces format times, and the schema of an event lists its types.
        "^src/(base/(words|duration)|logging/log-events)\\.ts$",
        "^node_modules/@sinclair/typebox/",
      ],
      toTypes: ["^src/base/clock\\.ts$"],
    }),
    ...only({
      name: "engine-knows-no-replication",
      comment: "src/engine reaches its leader through api/proposer.ts, and does no I/O",
      from: { path: inside("engine") },
      to: [
        inside("engine", "api", "entries"),
        PURE_BASE,
        "^src/base/(json-text|long-double)\\.ts$",
        "^src/scheduling/time-slice\\.ts$",
      ],
      toTypes: ["^src/base/clock\\.ts$"],
    }),
    ...only({
      name: "rules-of-replication-are-pure",
      comment: "the files of PURE_REPLICATION do no I/O: they import each other, entries and api",
      from: { path: PURE_REPLICATION },
      to: [PURE_REPLICATION, inside("entries", "api"), PURE_BASE, "^src/memory/largest-item"],
    }),
    ...only({
      name: "transport-implements-ports",
      comment: "src/transport may import only CORE, net and types from links",
      from: { path: inside("transport") },
      to: [inside("transport", "net", ...CORE), ...OUTSIDE],
      toTypes: [inside("links")],
    }),
    ...only({
      name: "security-is-protocol-independent",
      comment:
        "src/security serves both HTTP and Redis, and may import only api, utilities and key names",
      from: { path: inside("security") },
      to: [
        inside("security", "api", "net", "logging", "base"),
        // A token's prefix applies to a key's name in every database.
        "^src/entries/(databases|internal-keys)\\.ts$",
        ...OUTSIDE,
      ],
    }),
    ...only({
      name: "redis-knows-the-service",
      comment: "src/redis must use the services of src/api, not their implementations",
      from: { path: inside("redis") },
      to: [
        inside("redis", "engine/operations", "engine/types", "security", "net", ...CORE),
        // Scripts and the commands on collections are functions over the view.
        "^src/engine/(view|work|key-events|legacy/old-features)\\.ts$",
        ...OUTSIDE,
      ],
    }),
    ...only({
      name: "http-knows-the-service",
      comment: "src/http must use the services of src/api, not their implementations",
      from: { path: inside("http") },
      to: [
        inside("http", "diagnosis", "engine/operations", "security", "net", ...CORE),
        // The address of a new member is parsed like those in MEMBERS.
        "^src/config/(address|setting)\\.ts$",
        // The files of the console that it serves as they are.
        "^src/console/.+\\.(css|svg)$",
        ...OUTSIDE,
      ],
    }),
    ...only({
      name: "the-page-stands-alone",
      comment: "src/console runs in a browser and may import only Preact and the listed helpers",
      from: { path: inside("console"), pathNot: inside("console/playground") },
      to: [
        inside("console"),
        "^src/base/(arrays|databases|json-text|words|collection-types|duration|order-statistic)\\.ts$",
        "^src/base/(binary-keys|cardinality)\\.ts$",
        "^src/api/quorum-risk\\.ts$",
        "^node_modules/preact/",
      ],
      // Response types.
      toTypes: [inside("api")],
    }),
    ...only({
      name: "the-playground-page-only-draws",
      comment: "src/console/playground reaches the nodes only through the simulation",
      from: { path: inside("console/playground") },
      to: [inside("console", "playground", "simulation", "api", "base"), "^node_modules/preact/"],
      toTypes: ["^src/"],
    }),
    ...only({
      name: "the-playground-runs-anywhere",
      comment: "src/playground runs in Bun and in browsers, so it has neither UI nor I/O",
      from: { path: inside("playground"), pathNot: [SHIMS, inside("playground/build")] },
      to: [
        inside("playground", "simulation", "lab/linearizability", ...CORE),
        inside("controller", "worker", "routing", "replication", "engine", "links", "transport"),
        "^package\\.json$",
      ],
    }),
    {
      name: "only-its-page-runs-the-playground",
      comment: "a node serves the playground as a finished document, and never loads its code",
      severity: "error",
      from: { path: "^src/", pathNot: inside("playground", "console/playground") },
      to: { path: inside("playground", "console/playground") },
    },
    {
      name: "the-server-runs-no-page-code",
      comment: "the console's styles are served as they are, and its script as a bundle",
      severity: "error",
      from: { path: "^src/", pathNot: inside("console") },
      to: { path: "^src/console/.+\\.tsx?$" },
    },
    {
      name: "compat-is-imported-only-by-the-app",
      comment: "the compatibility endpoints must stay removable: only http/app.ts may import them",
      severity: "error",
      from: { path: "^(src|bench)/", pathNot: ["^src/http/app\\.ts$", "^src/http/compat/"] },
      to: { path: "^src/http/compat/" },
    },
    ...only({
      name: "cli-is-a-client",
      comment: "src/cli and src/lab reach nodes over HTTP and must not import server code",
      from: { path: inside("cli", "lab") },
      to: [
        inside("cli", "lab", "diagnosis", "client", "net", "logging", "base", "config"),
        // Pure helpers shared with the server, such as key placement and the backup format.
        "^src/api/(placement|forward-port|backup|idempotency-key|quorum-risk)\\.ts$",
        // The limits of keys and TTLs, which an import checks before it writes.
        "^src/api/(keys|transaction)\\.ts$",
        // The forms of members, which backups, exports and imports read and write.
        "^src/entries/(value|collections/(member-[a-z]+|metadata|stream-[a-z]+|group-records))\\.ts$",
        // The tokens file format, and secure connections to the nodes of `kvnode cluster`.
        "^src/security/(tokens-file|certificates|secure-dialler)\\.ts$",
        "^package\\.json$",
        ...OUTSIDE,
      ],
      // Response types.
      toTypes: [inside("api")],
    }),
    {
      name: "cli-does-not-import-the-lab",
      comment: "src/lab builds on src/cli, never the reverse: main.ts registers the lab's commands",
      severity: "error",
      from: { path: inside("cli") },
      to: { path: inside("lab") },
    },
    ...only({
      name: "diagnosis-only-interprets",
      comment: "src/diagnosis serves both the CLI and the console, and must not make requests",
      from: { path: inside("diagnosis") },
      to: [
        inside("diagnosis"),
        "^src/base/(arrays|loopback|words)\\.ts$",
        "^src/api/quorum-risk\\.ts$",
      ],
      toTypes: [inside("api")],
    }),
    ...only({
      name: "the-client-stands-alone",
      comment: "src/client runs in users' programs and must not import other folders or libraries",
      from: { path: inside("client") },
      // These files import nothing, and are bundled with the client.
      to: [inside("client"), "^src/base/(databases|never-sent)\\.ts$"],
      // Response types.
      toTypes: [inside("api", "base")],
    }),

    library("acorn", inside("playground/build")),
    library("@noble", SHIMS),
    library("elysia", "^src/http/"),
    library("@elysiajs", "^src/http/"),
    library("prom-client", "^src/http/"),
    library("commander", [inside("cli", "lab"), "^src/main\\.ts$"]),
    library("picocolors", [inside("cli", "lab"), "^src/logging/log-output\\.ts$"]),
  ],
  options: {
    doNotFollow: { path: "node_modules" },
    // Type-only imports count as dependencies too.
    tsPreCompilationDeps: true,
    tsConfig: { fileName: "tsconfig.json" },
    enhancedResolveOptions: {
      exportsFields: ["exports"],
      conditionNames: ["bun", "import", "require", "node", "default", "types"],
    },
  },
};
