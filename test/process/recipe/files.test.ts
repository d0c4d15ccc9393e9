/** Checks that the files in `deploy/` agree with the program, the image and each other. */

import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { SETTINGS } from "#server/config/table.ts";
import { RUNTIME_ENVIRONMENT } from "#tools/lab/cluster/runtime-environment.ts";
import { KVNODE_COMMAND } from "../../support/processes/kvnode-process.ts";
import { has } from "../../support/runner/needs.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";

const ROOT = resolve(import.meta.dir, "../../..");
const newDirectory = temporaryDirectories();
/** Variables of the Bun runtime, which the Dockerfile also sets. */
const RUNTIME = [...Object.keys(RUNTIME_ENVIRONMENT), "BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS"];
const FILES = readdirSync(join(ROOT, "deploy"), { recursive: true, withFileTypes: true })
  .filter((entry) => entry.isFile())
  .map((entry) => join(entry.parentPath, entry.name));

function read(file: string): string {
  return readFileSync(join(ROOT, file), "utf8");
}

interface Resource {
  readonly kind: string;
  readonly spec: {
    readonly ports?: readonly { readonly port: number }[];
    readonly template?: { readonly spec: PodSpec };
  };
}

interface PodSpec {
  readonly securityContext: { readonly runAsUser: number };
  readonly containers: readonly {
    readonly image: string;
    readonly ports: readonly { readonly containerPort: number }[];
    readonly env: readonly {
      readonly name: string;
      readonly value?: string;
      readonly valueFrom?: object;
    }[];
    readonly volumeMounts: readonly { readonly mountPath: string }[];
  }[];
}

interface Compose {
  readonly services: { readonly kvnode: Service };
}

interface Service {
  readonly image: string;
  readonly environment: Record<string, unknown>;
  readonly ports?: readonly string[];
  readonly network_mode?: string;
}

const composes = ["db1", "db2", "db3"].map((machine) => {
  return Bun.YAML.parse(read(`deploy/compose/${machine}.yml`)) as Compose;
});
const resources = Bun.YAML.parse(read("deploy/kubernetes/kvnode.yaml")) as readonly Resource[];
const pod = resources.find(({ kind }) => kind === "StatefulSet")?.spec.template?.spec;
const container = pod?.containers[0];

/** The environment that the systemd unit and kvnode.env give a node. */
function unitSettings(): Record<string, string> {
  const unit = [...read("deploy/systemd/kvnode.service").matchAll(/^Environment=(\w+)=(.*)$/gm)];
  const shared = [...read("deploy/systemd/kvnode.env").matchAll(/^(\w+)=(.*)$/gm)];
  return Object.fromEntries([...unit, ...shared].map(([, name = "", value = ""]) => [name, value]));
}

describe("the files in deploy", () => {
  test("are valid YAML or JSON, according to their extension", () => {
    // Helm's templates are YAML only once they are rendered, which deploy/chart.test.ts does.
    for (const file of FILES.filter((it) => !it.includes("/helm/kvnode/templates/"))) {
      const text = readFileSync(file, "utf8");
      if (/\.ya?ml$/.test(file)) expect(Bun.YAML.parse(text)).toBeObject();
      if (file.endsWith(".json")) expect(JSON.parse(text)).toBeObject();
    }
    expect(FILES.length).toBeGreaterThan(8);
  });

  test("use only known settings and configure the same group", () => {
    const kubernetes = container?.env.map(({ name, value }) => [name, value]) ?? [];
    const environments: Record<string, unknown>[] = [
      unitSettings(),
      ...composes.map(({ services }) => services.kvnode.environment),
      Object.fromEntries(kubernetes),
    ];
    for (const environment of environments) {
      const unknown = Object.keys(environment).filter((name) => !(name in SETTINGS));
      expect(unknown.filter((name) => ![...RUNTIME, "POD_NAMESPACE"].includes(name))).toEqual([]);
      expect(String(environment.REDIS_PORT)).toBe("6379");
      // An explicit quorum would stay the same when the group grows.
      expect(environment.WRITE_QUORUM).toBeUndefined();
      expect(environment.FAILOVER_TIMEOUT).toBe("2s");
      expect(String(environment.MEMBERS).split(",")).toHaveLength(3);
    }
  });

  test("publish the ports of Compose only to this machine, or need credentials", () => {
    const files = ["docker-compose*.yml", "deploy/compose/*.yml"].flatMap((pattern) => [
      ...new Bun.Glob(pattern).scanSync(ROOT),
    ]);
    expect(files).toContainValues(["docker-compose.yml", "deploy/compose/db1.yml"]);
    for (const file of files) {
      const { services } = Bun.YAML.parse(read(file)) as Compose;
      for (const { ports = [], network_mode, environment } of Object.values(services)) {
        for (const port of ports) expect(port, file).toMatch(/^(\$\{PUBLISH_IP:-)?127\.0\.0\.1\b/);
        if (network_mode !== "host") continue;
        expect(environment.REQUIREPASS, file).toMatch(/^\$\{REQUIREPASS:\?/);
      }
    }
  });

  test("open no node of systemd or the manifests without credentials", () => {
    expect(unitSettings().HOST).toBeUndefined();
    const partitioned = Bun.YAML.parse(read("deploy/kubernetes/partitioned.yaml")) as Resource[];
    const all = [...resources, ...partitioned].flatMap(
      ({ spec }) => spec.template?.spec.containers ?? [],
    );
    expect(all).toHaveLength(3);
    const secretKeyRef = { name: expect.any(String), key: "password" };
    for (const { env } of all) {
      expect(env).toContainEqual({ name: "REQUIREPASS", valueFrom: { secretKeyRef } });
    }
  });

  test("agree with the image on its name, port, user and volume", () => {
    const dockerfile = read("Dockerfile");
    const port = Number(/^EXPOSE (\d+)$/m.exec(dockerfile)?.[1]);
    const user = Number(/^USER (\d+):/m.exec(dockerfile)?.[1]);
    const volume = /^VOLUME (\S+)$/m.exec(dockerfile)?.[1] ?? "";
    expect(dockerfile).toContain(`\nENV DATA_DIR=${volume}\n`);
    expect(dockerfile).toContain("\nENV HOST=0.0.0.0\n");
    expect(pod?.securityContext.runAsUser).toBe(user);
    expect(container?.image).toBe("kvnode");
    expect(container?.ports[0]?.containerPort).toBe(port);
    expect(container?.volumeMounts[0]?.mountPath).toBe(volume);
    const services = resources.filter(({ kind }) => kind === "Service");
    expect(services.map(({ spec }) => spec.ports?.[0]?.port)).toEqual([port, port]);
    for (const { services } of composes) {
      expect(services.kvnode.image).toBe("kvnode");
      expect(services.kvnode.environment.DATA_DIR).toBe(volume);
      expect(services.kvnode.environment.ADDRESS).toEndWith(`:${port}`);
    }
    for (const file of ["haproxy.cfg", "monitoring/prometheus.yml", "systemd/kvnode.env"]) {
      const named = [...read(`deploy/${file}`).matchAll(/\bdb\d:(?!6379)(\d+)/g)];
      expect(new Set(named.map(([address]) => address)).size).toBe(3);
      expect([...new Set(named.map(([, text]) => Number(text)))]).toEqual([port]);
    }
  });
});

test.if(has("systemd-analyze"))("systemd accepts the unit", () => {
  const [program = ""] = KVNODE_COMMAND;
  const file = join(newDirectory(), "kvnode.service");
  writeFileSync(
    file,
    read("deploy/systemd/kvnode.service").replace("/usr/local/bin/kvnode", program),
  );
  const { exitCode, stderr } = Bun.spawnSync(["systemd-analyze", "verify", file]);
  expect({ exitCode, output: stderr.toString() }).toEqual({ exitCode: 0, output: "" });
});
