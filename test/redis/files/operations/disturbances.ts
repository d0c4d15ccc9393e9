/**
 * What operators do to whole directories, their rights and their links. Each disturbance begins
 * and ends with a running node that has `subject.data`.
 */
import { expect } from "bun:test";
import { join } from "node:path";
import { choicesIn } from "../../../support/processes/beside-files.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { RESCUED, type Subject } from "./subject.ts";

type Disturbance = (subject: Subject) => Promise<void>;

/** The guarantee is two seconds. The rest is for a busy machine. */
const NOTICING = { what: "the node to notice the loss", timeoutMs: 8_000 };

function untilLogged({ server }: Subject, text: string): () => Promise<unknown> {
  const from = server!.stdout().length;
  return () => waitUntil(() => server!.stdout().includes(text, from), NOTICING);
}

/** A path that does not exist yet, in a directory of the node's user. */
function newPath({ options }: Subject): string {
  const parent = options.newDirectory();
  options.user.own(parent);
  return join(parent, "it");
}

/** Starts the node. If that gives no access to the data, follows the advice on rescued data. */
async function recover(subject: Subject): Promise<void> {
  const advice = subject.rescueAdvice;
  await (advice === undefined ? subject.start() : subject.loadRescue(advice));
  await subject.expectData();
}

async function swapInBackup(subject: Subject): Promise<void> {
  const { volume, pick, user } = subject.options;
  const [backup, away] = [newPath(subject), newPath(subject)];
  if (subject.isRedisServer) {
    await subject.ask("SAVE");
    await subject.run(`mkdir ${backup} && cp -p ${volume}/dump.rdb ${backup}`);
  } else {
    await subject.stop();
    await subject.run(`cp -Rp ${volume} ${backup}`);
    await subject.start();
    await subject.expectData();
  }
  const saved = subject.data;
  await subject.write();
  const latest = subject.data;
  user.own(backup);
  const swap = `mv ${volume} ${away} && mv ${backup} ${volume}`;
  await subject.run(pick([swap, swap, `rm -r ${volume}/* && cp -Rp ${backup}/. ${volume}`]));
  if (subject.isRedisServer) await subject.ask(pick(["PING", "PING", "SAVE", "BGSAVE"]));
  await subject.stop();
  const advice = subject.rescueAdvice;
  await subject.start();
  await subject.expectData(saved);
  expect(advice, "the stop has saved the later write").toBeDefined();
  if (pick([true, false])) return;
  await subject.stop();
  await subject.loadRescue(advice!);
  await subject.expectData(latest);
}

async function remove(subject: Subject): Promise<void> {
  const { folder, options } = subject;
  await subject.write();
  const isKilled = options.pick([true, false, false]);
  const untilRescued = untilLogged(subject, RESCUED);
  await subject.run(`rm -r ${folder}/${options.pick(["*", "kvnode.db"])}`);
  if (isKilled) await untilRescued();
  await subject.stop(isKilled ? "SIGKILL" : "SIGTERM");
  await recover(subject);
}

/** A copy takes the place of the data directory, and the node may not enter it. */
async function lockOut(subject: Subject): Promise<void> {
  const { folder, server } = subject;
  const copy = newPath(subject);
  const untilNoticed = untilLogged(subject, "storage.failed");
  // The pause keeps the node from checking its files between the two renames.
  server!.kill("SIGSTOP");
  await subject.run(
    `cp -R ${folder} ${copy} && rm -r ${folder} && mv ${copy} ${folder} && chmod 0 ${folder}`,
  );
  server!.kill("SIGCONT");
  await subject.tryWrite();
  await untilNoticed();
  expect(await subject.tryWrite()).toBeFalse();
  const { code } = await server!.stop();
  await subject.run(`chmod 750 ${folder}`);
  if (code !== 0) expect(subject.rescueAdvice).toBeDefined();
  await recover(subject);
}

async function denyForAWhile(subject: Subject): Promise<void> {
  const { folder, options } = subject;
  const path = options.pick([folder, options.volume]);
  const untilNoticed = untilLogged(subject, "storage.failed");
  await subject.run(`chmod 0 ${path}`);
  await untilNoticed();
  // A save may fail now, but must not keep the node from recovering.
  if (subject.isRedisServer) await subject.ask("SAVE").catch(String);
  await subject.run(`chmod 750 ${path}`);
  await waitUntil(() => subject.tryWrite());
  await subject.stop(options.pick(["SIGTERM", "SIGKILL"] as const));
  await subject.start();
  await subject.expectData();
}

async function changeRightsHarmlessly(subject: Subject): Promise<void> {
  const { volume, pick } = subject.options;
  const change = pick(["chmod -R g+rwX", "chmod -R go=", `chgrp -R ${process.getgid?.()}`]);
  // A file may vanish while the command runs.
  await subject.run(`${change} ${volume} || true`);
  await subject.write();
  await subject.stop();
  expect(subject.rescueAdvice).toBeUndefined();
  await subject.start();
  await subject.expectData();
}

async function restoreHardLinks(subject: Subject): Promise<void> {
  const { volume, pick } = subject.options;
  const [snapshot, latest] = [newPath(subject), newPath(subject)];
  const isLive = pick([true, false]);
  if (!isLive) await subject.stop();
  else if (subject.isRedisServer) await subject.ask("SAVE");
  await subject.run(`cp -al ${volume} ${snapshot}`);
  if (!isLive) await subject.start();
  await subject.expectData();
  const saved = subject.data;
  await subject.write();
  await subject.stop();
  await subject.run(`cp -a ${volume} ${latest} && rm -r ${volume} && cp -a ${snapshot} ${volume}`);
  const refusal = await subject.tryStart();
  if (refusal === undefined) return await subject.expectData(saved);
  expect(refusal).toMatch(/link/i);
  // Without Redis's files, the snapshot has no other copy of its data.
  const load = subject.isRedisServer ? choicesIn(refusal).load : undefined;
  await subject.run(load ?? `rm -r ${volume} && mv ${latest} ${volume}`);
  await subject.start();
  await subject.expectData(load ? saved : subject.data);
}

async function moveBehindLink(subject: Subject): Promise<void> {
  const { folder, options } = subject;
  const path = options.pick([folder, join(folder, "kvnode.db"), join(folder, "kvnode.db")]);
  const target = newPath(subject);
  await subject.stop();
  await subject.run(`mv ${path} ${target} && ln -s ${target} ${path}`);
  const refusal = await subject.tryStart();
  if (refusal === undefined) {
    await subject.expectData();
    await subject.write();
    await subject.stop(options.pick(["SIGTERM", "SIGKILL"] as const));
    await subject.start();
    await subject.expectData();
    await subject.stop();
  } else expect(refusal).toMatch(/link/i);
  await subject.run(`rm ${path} && mv ${target} ${path}`);
  await subject.start();
  await subject.expectData();
}

const FOR_ALL: Record<string, Disturbance> = {
  "swap in a backup": swapInBackup,
  "remove the data directory": remove,
  "change rights harmlessly": changeRightsHarmlessly,
  "restore hard links": restoreHardLinks,
  "move behind a symbolic link": moveBehindLink,
};
const IF_DENIED = { "lock the node out": lockOut, "deny access for a while": denyForAWhile };

export async function disturb(subject: Subject): Promise<void> {
  const { user, pick, steps } = subject.options;
  const [name, run] = pick(Object.entries({ ...FOR_ALL, ...(user.canBeDenied && IF_DENIED) }));
  steps.push(name);
  await run(subject);
}
