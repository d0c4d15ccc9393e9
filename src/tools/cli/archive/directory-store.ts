/** An archive's files in a directory. */
import { randomUUID } from "node:crypto";
import * as fs from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { syncInBackground } from "#base/files/drive.ts";
import { CommandError } from "#base/process/exit-code.ts";
import { hasCode, MISSING, UNSUPPORTED } from "#base/tolerate.ts";
import { writeError } from "../io/files.ts";
import { unreadable } from "../io/input.ts";

const DRAFT = /^\.[\da-f-]{36}\.part$/;

export class DirectoryStore {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  async list(folder: string): Promise<string[]> {
    // The root has only folders.
    return (await this.#namesIn(folder)).map((name) => (folder ? folder + name : `${name}/`));
  }

  get(name: string): Promise<Buffer | undefined> {
    return this.#reading(name, (path) => fs.readFile(path));
  }

  async create(name: string, bytes: Buffer): Promise<boolean> {
    const path = resolve(this.#root, name);
    const draft = join(dirname(path), `.${randomUUID()}.part`);
    try {
      await makeDirectory(dirname(path));
      await fs.writeFile(draft, bytes, { mode: 0o600, flag: "wx" });
      await syncInBackground(draft);
      // Unlike a rename, a link never replaces a file.
      await fs.link(draft, path);
      await syncInBackground(dirname(path));
      return true;
    } catch (error) {
      const isOfLink = (error as NodeJS.ErrnoException).syscall === "link";
      if (isOfLink && hasCode(error, ["EEXIST"])) return false;
      if (!isOfLink || !hasCode(error, [...UNSUPPORTED, "EPERM"])) {
        throw writeError(this.#root, error);
      }
      throw new CommandError(
        `The file system of ${this.#root} has no hard links, by which an archive keeps a second ` +
          "writer out: use another volume, or S3.",
      );
    } finally {
      // A draft that stays is removed with its folder.
      await fs.unlink(draft).catch(() => {});
    }
  }

  /** Also removes the folder with its first file, which is deleted last. */
  async delete(name: string): Promise<void> {
    const folder = dirname(name);
    try {
      await fs.rm(join(this.#root, name), { force: true });
      if (!/\/0+\.\w+$/.test(name)) return;
      const left = await this.#namesIn(folder);
      if (left.every((it) => DRAFT.test(it))) {
        await fs.rm(join(this.#root, folder), { recursive: true, force: true });
      }
    } catch (error) {
      throw error instanceof CommandError ? error : writeError(this.#root, error);
    }
  }

  async checkWritable(): Promise<void> {
    const name = `.${randomUUID()}.part`;
    await this.create(name, Buffer.alloc(0));
    await this.delete(name);
  }

  async #namesIn(folder: string): Promise<string[]> {
    return (await this.#reading(folder, (path) => fs.readdir(path))) ?? [];
  }

  async #reading<T>(name: string, read: (path: string) => Promise<T>): Promise<T | undefined> {
    const path = join(this.#root, name);
    try {
      return await read(path);
    } catch (error) {
      if (hasCode(error, MISSING)) return undefined;
      throw unreadable(path, error);
    }
  }
}

async function makeDirectory(path: string): Promise<void> {
  const first = await fs.mkdir(path, { recursive: true, mode: 0o700 });
  // A new directory survives a power failure only if its parent has been synced.
  for (let made = path; first !== undefined && made.length >= first.length; made = dirname(made)) {
    await syncInBackground(dirname(made));
  }
}
