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
