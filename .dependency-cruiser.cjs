/**
 * The arrows of the house: who may import whom. They point inward,
 *
 *   main → serving → http, worker → replication → api → entries     (base: everybody's)
 *   controller, storage, transport → api                            (they implement its ports)
 *
 * A rule's comment is what its breach prints. `type-only` imports are gone when the code runs, so
 * some rules allow them: a shell may speak of what it doesn't hold.
 */

/** A folder of src and nothing else. */
const inside = (...names) => `^src/(${names.join("|")})/`;

/** Forbids one folder everything but what is listed. */
function only({ name, comment, from, to, toTypes = [] }) {
  const allowed = [...to, ...toTypes];
  const rules = [{ name, comment, severity: "error", from, to: { pathNot: allowed } }];
  if (toTypes.length > 0) {
    const types = { path: toTypes, pathNot: to, dependencyTypesNot: ["type-only"] };
    rules.push({ name: `${name}-as-type`, comment, severity: "error", from, to: types });
  }
  return rules;
}

/** Lets a library in at one place, so that it could be replaced there. */
function library(name, path) {
  return {
    name: `${name}-in-one-place`,
    comment: `${name} is known in one place only, so that nothing else depends on it`,
    severity: "error",
    from: { path: "^src/", pathNot: path },
    to: { path: `^node_modules/${name}/` },
  };
}

/** What pure code may use: it asks for no time, no chance and no I/O. */
const PURE_BASE = "^src/base/(arrays|deadline-heap|invariant|errors|hash|utf8|value-bytes)\\.ts$";

/** The rules of replication: each decides from what it is told, so that one number repeats a run. */
const PURE_REPLICATION =
  "^src/replication/(" +
  "leader/(leader|progress|pending-writes|sequence-window|lag|admission|write-tracer)|" +
  "follower/(follower|before|incoming|watermark|holding)|" +
  "election/(vote-count|votes|state-merge))\\.ts$";

const OUTSIDE = ["^node_modules/", "^node:", "^bun(:|$)", "^[a-z_/]+$"];

/** @type {import("dependency-cruiser").IConfiguration} */
module.exports = {
  forbidden: [
    {
      name: "no-circular",
      comment: "what imports each other in a circle is one thing in two files",
      severity: "error",
      from: {},
      to: { circular: true },
    },
    {
      name: "no-orphans",
      comment: "nobody imports this file, and nothing starts it",
      severity: "error",
      from: { orphan: true, path: "^src/", pathNot: ["^src/main\\.ts$", "\\.d\\.ts$"] },
      to: {},
    },
    {
      name: "no-unresolvable",
      comment: "this import leads nowhere",
      severity: "error",
      from: {},
      to: { couldNotResolve: true, pathNot: "^bun(:|$)" },
    },
    {
      name: "nothing-imports-main",
      comment: "main.ts wires the parts; a part that needs it has its arrow the wrong way round",
      severity: "error",
      from: {},
      to: { path: "^src/main\\.ts$" },
    },
    {
      name: "src-knows-no-tests",
      comment: "what runs in production does not know its tests, measurements and scripts",
      severity: "error",
      from: { path: "^src/" },
      to: { path: "^(test|bench|scripts)/" },
    },
    {
      name: "no-dev-dependency-in-src",
      comment: "a devDependency is not there where the program runs",
      severity: "error",
      from: { path: "^src/" },
      // Bun is: the executable contains it.
      to: {
        dependencyTypes: ["npm-dev"],
        dependencyTypesNot: ["type-only"],
        pathNot: "^node_modules/(bun|bun-types|@types/bun)/",
      },
    },
    {
      name: "no-undeclared-dependency",
      comment: "a package that package.json does not name is there by chance",
      severity: "error",
      from: { path: "^(src|test|bench|scripts)/" },
      to: { dependencyTypes: ["npm-no-pkg", "npm-unknown"] },
    },

    ...only({
      name: "base-knows-nothing-of-the-domain",
      comment: "src/base has no word of the domain: it imports only itself",
      from: { path: inside("base") },
      to: [inside("base"), ...OUTSIDE],
    }),
    ...only({
      name: "entries-are-pure",
      comment: "src/entries is what a replica holds in memory: it imports itself and PURE_BASE",
      from: { path: inside("entries") },
      to: [inside("entries"), PURE_BASE],
    }),
    ...only({
      name: "api-is-what-parts-ask-of-each-other",
      comment: "src/api declares ports and the data that passes through them, and knows no part",
      from: { path: inside("api") },
      to: [inside("api", "entries"), PURE_BASE],
    }),
    ...only({
      name: "rules-of-replication-are-pure",
      comment: "the files of PURE_REPLICATION do no I/O: they import each other, entries and api",
      from: { path: PURE_REPLICATION },
      to: [PURE_REPLICATION, inside("entries", "api"), PURE_BASE],
    }),
    ...only({
      name: "replication-knows-ports-not-parts",
      comment: "src/replication is given its storage and its links by whoever makes a node",
      from: { path: inside("replication") },
      to: [inside("replication", "api", "entries", "base"), ...OUTSIDE],
    }),
    ...only({
      name: "storage-implements-a-port",
      comment: "src/storage knows entries, api and base",
      from: { path: inside("storage") },
      to: [inside("storage", "api", "entries", "base"), ...OUTSIDE],
    }),
    ...only({
      name: "transport-implements-ports",
      comment: "src/transport knows entries, api and base, and as types what nodes say and expect",
      from: { path: inside("transport") },
      to: [inside("transport", "api", "entries", "base"), ...OUTSIDE],
      toTypes: [inside("replication")],
    }),
    ...only({
      name: "controller-knows-no-data",
      comment: "src/controller decides from what workers say: it knows api, entries and base",
      from: { path: inside("controller") },
      to: [inside("controller", "api", "entries", "base")],
    }),
    ...only({
      name: "worker-knows-ports-not-parts",
      comment: "src/worker is many groups: controller, links and storage are given to it",
      from: { path: inside("worker") },
      to: [inside("worker", "replication", "api", "entries", "base")],
    }),
    ...only({
      name: "security-knows-no-door",
      comment: "src/security decides who gets in, by whichever door: it knows api and base",
      from: { path: inside("security") },
      to: [inside("security", "api", "base"), ...OUTSIDE],
    }),
    ...only({
      name: "redis-knows-the-service",
      comment: "src/redis is a door as src/http is: it knows the services of src/api, not the node",
      from: { path: inside("redis") },
      to: [inside("redis", "security", "api", "entries", "base"), ...OUTSIDE],
    }),
    ...only({
      name: "http-knows-the-service",
      comment: "src/http puts the services of src/api on the network, whoever implements them",
      from: { path: inside("http") },
      to: [
        inside("http", "security", "api", "entries", "base"),
        // The page's styles go out as they are, and its script as a bundle (page-script.ts).
        "^src/ui/.+\\.(css|svg)$",
        ...OUTSIDE,
      ],
    }),
    ...only({
      name: "the-page-stands-alone",
      comment: "src/ui runs in a browser and speaks HTTP: it knows itself and base, and no library",
      from: { path: inside("ui") },
      to: [
        inside("ui"),
        "^src/base/(arrays|json-text|words|duration|order-statistic)\\.ts$",
        "^src/api/quorum-risk\\.ts$",
      ],
      // What an answer looks like.
      toTypes: [inside("api")],
    }),
    {
      name: "dialects-are-known-by-the-app-alone",
      comment: "the reports' dialects are a layer that can be taken away: only http/app.ts adds it",
      severity: "error",
      from: { path: "^(src|bench)/", pathNot: ["^src/http/app\\.ts$", "^src/http/compat/"] },
      to: { path: "^src/http/compat/" },
    },
    ...only({
      name: "cli-is-a-client",
      comment: "src/cli speaks to nodes over HTTP: it knows settings and base, not the node",
      from: { path: inside("cli", "lab") },
      to: [
        inside("cli", "lab", "client", "base", "config", "linearizability"),
        // Where a key belongs, how a worker is asked for itself alone, and how a backup is written.
        "^src/api/(placement|forward-port|backup|idempotency-key|quorum-risk)\\.ts$",
        // The limits of keys and TTLs, which an import checks before it writes.
        "^src/api/(keys|transaction)\\.ts$",
        // How tokens are written, and how `kvnode cluster` reaches the nodes that it has started.
        "^src/security/(tokens-file|certificates|secure-dialler)\\.ts$",
        "^package\\.json$",
        ...OUTSIDE,
      ],
      // What an answer looks like.
      toTypes: [inside("api")],
    }),
    {
      name: "cli-does-not-import-the-lab",
      comment: "src/lab builds on src/cli, never the reverse: main.ts registers the lab's commands",
      severity: "error",
      from: { path: inside("cli") },
      to: { path: inside("lab", "linearizability") },
    },
    ...only({
      name: "the-checker-knows-no-store",
      comment: "src/linearizability judges what clients saw: it knows nothing of what it judges",
      from: { path: inside("linearizability") },
      to: [inside("linearizability")],
    }),
    ...only({
      name: "the-client-stands-alone",
      comment: "src/client runs in other people's programs: it knows itself, and no library",
      from: { path: inside("client") },
      to: [inside("client")],
      // What an answer looks like.
      toTypes: [inside("api", "base")],
    }),
    ...only({
      name: "settings-stand-alone",
      comment: "the table of settings knows base alone: it is read before anything starts",
      from: { path: inside("config") },
      to: [inside("config", "base"), ...OUTSIDE],
    }),

    library("elysia", "^src/http/"),
    library("@elysiajs", "^src/http/"),
    library("prom-client", "^src/http/"),
    library("commander", [inside("cli", "lab"), "^src/main\\.ts$"]),
    library("picocolors", [inside("cli", "lab"), "^src/base/log-output\\.ts$"]),
  ],
  options: {
    doNotFollow: { path: "node_modules" },
    // Type-only imports are arrows too.
    tsPreCompilationDeps: true,
    tsConfig: { fileName: "tsconfig.json" },
    enhancedResolveOptions: {
      exportsFields: ["exports"],
      conditionNames: ["bun", "import", "require", "node", "default", "types"],
    },
  },
};
