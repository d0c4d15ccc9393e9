/**
 * A released executable, chart or manifest keeps pointing to the docs after the source has changed.
 * At a release, list the targets that it names.
 */
import { expect, test } from "bun:test";
import { read } from "./sources.ts";

/** The pages that the previous release names, with their sections. */
const TARGETS: Readonly<Record<string, readonly string[]>> = {
  "docs/operate/backup.md": [],
  "docs/operate/deploy.md": [],
  "docs/operate/kubernetes.md": [],
  "docs/operate/kubernetes-manifests.md": ["Add the secret to a running installation"],
  "docs/operate/kubernetes-platforms.md": ["Label the claims"],
  "docs/operate/kubernetes-recovery.md": ["A deleted Secret", "Enlarge the volumes"],
  "docs/operate/security.md": [],
  "docs/operate/upgrade.md": ["From an older release"],
  "docs/reference/chart.md": [],
  "docs/reference/events.md": [],
  "docs/reference/settings.md": [],
};

test.each(Object.entries(TARGETS))("%s has what releases link to", (page, sections) => {
  const lines = read(page).split("\n");
  expect(sections.filter((section) => !lines.includes(`## ${section}`))).toEqual([]);
});
