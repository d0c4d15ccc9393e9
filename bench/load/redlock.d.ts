/** redlock ships its types, but leaves them out of the `exports` of its package.json. */
declare module "redlock" {
  type Shipped = typeof import("../../node_modules/redlock/dist/index.d.ts");
  const Redlock: Shipped["default"];
  // biome-ignore lint/style/noDefaultExport: the library has one
  export default Redlock;
  export const ResourceLockedError: Shipped["ResourceLockedError"];
}
