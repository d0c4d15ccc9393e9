/** What the release workflow and the manifests promise, as far as their text shows it. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";

const read = (path: string) => readFileSync(join(import.meta.dir, "../..", path), "utf8");

interface Job {
  readonly needs: string;
  readonly strategy: { readonly matrix: { readonly include: readonly { file: string }[] } };
}

test("the release workflow tries every executable before it publishes", () => {
  const workflow = Bun.YAML.parse(read(".github/workflows/release.yml"));
  const { jobs } = workflow as { jobs: Record<"try" | "images" | "publish", Job> };
  const built = read("scripts/release.ts").match(/(?<=")(linux|darwin|windows)-[\w-]+(?=")/g) ?? [];
  const tried = jobs.try.strategy.matrix.include.map(({ file }) => file.replace(".exe", ""));
  expect(tried).toEqual(built.map((platform) => `kvnode-${platform}`));
  expect([jobs.images.needs, jobs.publish.needs]).toEqual(["try", "images"]);
});

interface Resource {
  readonly kind: string;
  readonly spec: {
    readonly selector: object;
    readonly template: { readonly spec: { readonly topologySpreadConstraints?: object[] } };
  };
}

test.each(["kvnode", "partitioned", "etcd"])(
  "the pods of %s.yaml prefer separate zones",
  (name) => {
    const all = Bun.YAML.parse(read(`deploy/kubernetes/${name}.yaml`)) as Resource[];
    const sets = all.filter(({ kind }) => kind === "StatefulSet");
    expect(sets).not.toBeEmpty();
    for (const { spec } of sets) {
      expect(spec.template.spec.topologySpreadConstraints).toContainEqual({
        maxSkew: 1,
        topologyKey: "topology.kubernetes.io/zone",
        whenUnsatisfiable: "ScheduleAnyway",
        labelSelector: spec.selector,
      });
    }
  },
);

test.each(["kvnode", "partitioned"])("all pods of %s.yaml use the secret of the guide", (name) => {
  const manifest = read(`deploy/kubernetes/${name}.yaml`);
  const [command, secret] = /kubectl create secret generic (\S+) .*PEER_SECRET.*/.exec(manifest)!;
  expect(read("docs/operate/kubernetes.md")).toContain(command);
  const all = Bun.YAML.parse(manifest) as Resource[];
  for (const { spec } of all.filter(({ kind }) => kind === "StatefulSet")) {
    const envFrom = [{ secretRef: { name: secret, optional: true } }];
    expect(spec.template.spec).toMatchObject({ containers: [{ envFrom }] });
  }
});
