/** An import `with { type: "file" }` yields the file's path, which is relative in a bundle. */
declare module "*.br" {
  const path: string;
  // biome-ignore lint/style/noDefaultExport: these imports are default exports.
  export default path;
}

/** An import `with { type: "text" }` yields the file's contents. */
declare module "*.css" {
  const text: string;
  // biome-ignore lint/style/noDefaultExport: these imports are default exports.
  export default text;
}

declare module "*.svg" {
  const text: string;
  // biome-ignore lint/style/noDefaultExport: these imports are default exports.
  export default text;
}
