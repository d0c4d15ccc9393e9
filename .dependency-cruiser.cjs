/**
 * The import rules. Each of the five folders of src imports only from those before it:
 *
 *   base ← core ← server ← tools ← playground
 *
 * The other rules restrict their components further. A rule's comment is printed when the rule is
 * violated. Some rules allow `type-only` imports, because those create no dependency at run time.
 * scripts/folder-cycles.mjs adds the rule that folders form no cycle at any depth, which this tool
 * can't express.
 */
const { existsSync } = require("node:fs");

const FOLDERS = ["base", "core", "server", "tools", "playground"];

/** The path of a component such as "engine", or of a folder in it. */
function pathOf(name) {
  if (name === "contracts") return "src/(core|server)/contracts";
  const paths = [...FOLDERS.map((folder) => `src/${folder}/${name}`), `src/${name}`];
  const path = paths.find((each) => existsSync(`${__dirname}/${each}`));
  if (path === undefined) throw new Error(`src has no folder named ${name}`);
  return path;
}

/** The files directly in src/base, and those of its folders that have no rules of their own. */
const UTILITIES =
  "src/base/([^/]+$|(encoding|endpoints|keyspace|numbers|process|structures|text|work)/)";

/** A pattern that matches the files of these components. */
function inside(...names) {
  const patterns = names.map((name) => (name === "utilities" ? UTILITIES : `${pathOf(name)}/`));
  return `^(${patterns.join("|")})`;
}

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

/** A pattern that matches the files of src/base that have these names, in whichever folder. */
function inBase(names) {
  return `^src/base/(|[^/]+/)(${names})\\.ts$`;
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
const PURE_BASE = inBase(
  "databases|arrays|codec|collection-types|deadline-heap|invariant|errors|hash|utf8|terms|" +
    "binary-keys|packed-keys|block-list|bytes|duration|eviction|tasks|integers|progress|value-bytes|" +
    "hash-slot|loopback|received-bytes|words|until",
);

/** The core replication logic. It depends only on its inputs, so a seed reproduces a run. */
const PURE_REPLICATION =
  "^src/core/replication/(" +
  "leader/(leader|progress|pending-writes|sequence-window|lag|admission|write-tracer)|" +
  "clock/reports|membership/(steps|sightings|standing|advice|replies|removal-reports)|" +
  "follower/(follower|changes|overlay|own-state|catch-up-budget|incoming-snapshot|deferred-staging)|" +
  "follower/(bulk-receiver|incoming-image|staging-costs)|" +
  "follower/(watermark|uncommitted-tail|kept-removals)|founding|replica-contents|votes|" +
  "tombstone-(dropper|limits)|assert-rule|bug-effects|" +
  "rollback/(positions|history|missing-writes)|" +
  "election/(preference|vote-count|state-merge))\\.ts$";

const OUTSIDE = ["^node_modules/", "^node:", "^bun(:|$)", "^[a-z_/]+$"];

/** The playground's bundler substitutes these for the runtime's modules and globals. */
const SHIMS = inside("playground/browser");

const SHARED = ["contracts", "entries", "scheduling", "memory", "logging", "utilities"];

/** The other folders that each of these may import. `outside` adds packages and runtime modules. */
const LAYERS = {
  utilities: { to: [], outside: true },
  logging: { to: ["utilities"], outside: true },
  scheduling: { to: ["utilities"] },
  net: { to: ["scheduling", "utilities"], outside: true },
  files: { to: ["net", "utilities"], outside: true },
  memory: { to: ["net", "scheduling", "utilities"], outside: true },
  links: { to: SHARED },
  watching: { to: SHARED },
  storage: { to: ["files", "net", ...SHARED], outside: true },
  controller: { to: SHARED },
  replication: { to: ["links", "watching", ...SHARED] },
  routing: { to: ["replication", "engine", "links", ...SHARED] },
  worker: { to: ["routing", "replication", "engine", "links", "watching", ...SHARED] },
  simulation: {
    to: [
      "worker",
      "controller",
      "routing",
      "replication",
      "links",
      "transport",
      "storage",
      ...SHARED,
    ],
    outside: true,
  },
  "redis/lua": { to: ["redis/values", "utilities"], outside: true },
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

    ...FOLDERS.slice(0, -1).map((folder, at) => ({
      name: `order-of-${folder}`,
      comment: `the folders of src import only from earlier ones: ${FOLDERS.join(", ")}`,
      severity: "error",
      from: { path: inside(folder) },
      to: { path: inside(...FOLDERS.slice(at + 1)) },
    })),
    ...Object.entries(LAYERS).flatMap(([folder, { to, outside }]) =>
      only({
        name: `layer-of-${folder}`,
        comment: `${folder} may import only ${[folder, ...to].join(", ")}; inject the rest`,
        from: { path: inside(folder) },
        to: [inside(folder, ...to), ...(outside ? OUTSIDE : [])],
      }),
    ),
    ...only({
      name: "config-only-parses",
      comment:
        "src/server/config may import only base, and the rules that settings share with requests",
      from: { path: inside("config") },
      to: [
        inside("config", "utilities"),
        "^src/core/contracts/(protocol/default-quorum|requests/event-flags)\\.ts$",
        ...OUTSIDE,
      ],
    }),
    ...only({
      name: "entries-are-pure",
      comment: "src/core/entries holds a replica's in-memory data and may import only PURE_BASE",
      from: { path: inside("entries") },
      to: [inside("entries"), PURE_BASE],
    }),
    ...only({
      name: "contracts-declare-interfaces",
      comment: "src/core/contracts declares interfaces and may import only entries and PURE_BASE",
      from: { path: inside("contracts") },
      to: [
        inside("contracts", "entries"),
        PURE_BASE,
        // The slow log and write traces format times, the schema of an event lists its types, and
        // `hello` omits the default priority.
        inBase("words|duration|log-events|leader-priority"),
        "^node_modules/@sinclair/typebox/",
      ],
      toTypes: ["^src/base/clock\\.ts$"],
    }),
    ...only({
      name: "engine-knows-no-replication",
      comment: "src/core/engine reaches its leader through the Proposer interface, and does no I/O",
      from: { path: inside("engine") },
      to: [
        inside("engine", "contracts", "entries"),
        PURE_BASE,
        inBase("json-text|long-double"),
        "^src/base/scheduling/time-slice\\.ts$",
      ],
      toTypes: ["^src/base/clock\\.ts$"],
    }),
    ...only({
      name: "rules-of-replication-are-pure",
      comment:
        "the files of PURE_REPLICATION do no I/O: they import each other, entries and contracts",
      from: { path: PURE_REPLICATION },
      to: [
        PURE_REPLICATION,
        inside("entries", "contracts"),
        PURE_BASE,
        "^src/base/memory/largest-item",
      ],
    }),
    ...only({
      name: "transport-implements-ports",
      comment: "src/server/transport may import only SHARED, net and types from links",
      from: { path: inside("transport") },
      to: [inside("transport", "net", ...SHARED), ...OUTSIDE],
      toTypes: [inside("links")],
    }),
    ...only({
      name: "security-is-protocol-independent",
      comment: "security serves HTTP and Redis, and may import only contracts, base and key names",
      from: { path: inside("security") },
      to: [
        inside("security", "contracts", "net", "scheduling", "logging", "utilities"),
        // A token's prefix applies to a key's name in every database.
        "^src/core/entries/keys/(databases|internal-keys)\\.ts$",
        ...OUTSIDE,
      ],
    }),
    ...only({
      name: "redis-knows-the-service",
      comment:
        "src/server/redis must use the services of src/core/contracts, not their implementations",
      from: { path: inside("redis") },
      to: [
        inside("redis", "engine/operations", "engine/types", "security", "net", ...SHARED),
        // The payloads of DUMP and RESTORE.
        inside("redis-files"),
        // Scripts and the commands on collections are functions over the view.
        "^src/core/engine/(view|open-batch|interpreter|work|key-events|flush/flush)\\.ts$",
        ...OUTSIDE,
      ],
      toTypes: ["^src/server/config/settings\\.ts$"],
    }),
    ...only({
      name: "redis-files-need-no-node",
      comment:
        "the code for Redis's files serves the CLI too, so it must not import a node's parts",
      from: { path: inside("redis-files", "redis-aof") },
      to: [inside("redis-files", "redis-aof", "redis", "engine", ...SHARED), ...OUTSIDE],
    }),
    ...only({
      name: "http-knows-the-service",
      comment:
        "src/server/http must use the services of src/core/contracts, not their implementations",
      from: { path: inside("http") },
      to: [
        inside("http", "diagnosis", "engine/operations", "security", "net", ...SHARED),
        // The address of a new member is parsed like those in MEMBERS.
        "^src/server/config/(address|setting)\\.ts$",
        // The files of the console that it serves as they are.
        "^src/server/console/.+\\.(css|svg)$",
        ...OUTSIDE,
      ],
    }),
    ...only({
      name: "the-page-stands-alone",
      comment:
        "src/server/console runs in a browser and may import only Preact and the listed helpers",
      from: { path: inside("console") },
      to: [
        inside("console"),
        inBase("arrays|databases|json-text|words|collection-types|duration|order-statistic"),
        inBase("binary-keys|delimiters|cardinality"),
        "^src/server/contracts/quorum-risk\\.ts$",
        "^node_modules/preact/",
      ],
      // Response types.
      toTypes: [inside("contracts")],
    }),
    ...only({
      name: "the-playground-page-only-draws",
      comment: "src/playground/page reaches the nodes only through the simulation",
      from: { path: inside("playground/page") },
      to: [inside("console", "playground", "contracts", "utilities"), "^node_modules/preact/"],
      toTypes: ["^src/"],
    }),
    ...only({
      name: "the-playground-runs-anywhere",
      comment: "src/playground/course runs in Bun and in browsers, so it has neither UI nor I/O",
      from: { path: inside("course") },
      to: [
        inside("course", "simulation", "lab/linearizability", ...SHARED),
        inside("controller", "worker", "routing", "replication", "engine", "links", "transport"),
        "^package\\.json$",
      ],
    }),
    {
      name: "only-its-page-runs-the-playground",
      comment: "a node serves the playground as a finished document, and never loads its code",
      severity: "error",
      from: { path: "^src/", pathNot: inside("course", "page", "build", "browser") },
      to: { path: inside("course", "page", "build", "browser") },
    },
    {
      name: "the-server-runs-no-page-code",
      comment: "the console's styles are served as they are, and its script as a bundle",
      severity: "error",
      from: { path: "^src/", pathNot: inside("console", "page") },
      to: { path: "^src/server/console/.+\\.tsx?$" },
    },
    {
      name: "compat-is-imported-only-by-the-app",
      comment: "the compatibility endpoints must stay removable: only http/app.ts may import them",
      severity: "error",
      from: {
        path: "^(src|bench)/",
        pathNot: ["^src/server/http/app\\.ts$", "^src/server/http/compat/"],
      },
      to: { path: "^src/server/http/compat/" },
    },
    ...only({
      name: "cli-is-a-client",
      comment:
        "src/tools/cli and src/tools/lab reach nodes over HTTP and must not import server code",
      from: { path: inside("cli", "lab") },
      to: [
        inside("cli", "lab", "diagnosis", "client", "net", "logging", "utilities", "config"),
        inside("files"),
        // Pure helpers shared with the server, such as key placement and the backup format.
        "^src/core/contracts/(protocol/placement|interfaces/forward-port|api/backup)\\.ts$",
        "^src/server/contracts/(quorum-risk|top/sample)\\.ts$",
        // The format of an archive's lines, with its positions, packed members and pieces.
        "^src/core/(contracts/api/changes|watching/token)\\.ts$",
        "^src/core/entries/(collections/packed-members|formats/chunks)\\.ts$",
        // The limits of keys and TTLs, which an import checks before it writes.
        "^src/core/contracts/requests/(keys|transaction|idempotency-key)\\.ts$",
        // The forms of members, which backups, exports and imports read and write.
        "^src/core/entries/(formats/value|collections/(member-[a-z]+|metadata|stream-[a-z]+|group-records))\\.ts$",
        // Which Redis commands a node has, which a dry run reports before any node exists.
        "^src/server/redis/commands/table/(table|refusals|command)\\.ts$",
        // Whether a node would load a function library, likewise.
        "^src/server/redis/(functions/library|lua/(lua|running-time))\\.ts$",
        // Whether a switch would drop keys, and which limits would keep them, likewise.
        "^src/server/redis-server/files/load-limits\\.ts$",
        // Redis's RDB and append-only files, which imports read and exports write.
        inside("redis-files", "redis-aof"),
        // The tokens file format, and secure connections to the nodes of `kvnode cluster`.
        "^src/server/security/(tokens-file|certificates|secure-dialer)\\.ts$",
        "^package\\.json$",
        ...OUTSIDE,
      ],
      // Response types.
      toTypes: [inside("contracts")],
    }),
    {
      name: "cli-does-not-import-the-lab",
      comment: "lab builds on cli, never the reverse: main.ts registers the lab's commands",
      severity: "error",
      from: { path: inside("cli") },
      to: { path: inside("lab") },
    },
    ...only({
      name: "diagnosis-only-interprets",
      comment:
        "src/server/diagnosis serves both the CLI and the console, and must not make requests",
      from: { path: inside("diagnosis") },
      to: [
        inside("diagnosis"),
        inBase("arrays|leader-priority|loopback|terms|words"),
        "^src/server/contracts/quorum-risk\\.ts$",
      ],
      toTypes: [inside("contracts")],
    }),
    ...only({
      name: "the-client-stands-alone",
      comment:
        "src/tools/client runs in users' programs and must not import other folders or libraries",
      from: { path: inside("client") },
      // These files import nothing, and are bundled with the client.
      to: [inside("client"), inBase("databases|never-sent")],
      // Response types.
      toTypes: [inside("contracts", "utilities")],
    }),

    library("acorn", inside("playground/build")),
    library("@noble", SHIMS),
    library("elysia", "^src/server/http/"),
    library("@elysiajs", "^src/server/http/"),
    library("prom-client", "^src/server/http/"),
    library("commander", [inside("cli", "lab"), "^src/main\\.ts$"]),
    library("picocolors", [inside("cli", "lab"), "^src/base/logging/log-output\\.ts$"]),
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
