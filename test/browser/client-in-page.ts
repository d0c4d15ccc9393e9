/** Exposes the client to the page as the global `connect`. */
import { connect } from "#tools/client/connect.ts";

Object.assign(globalThis, { connect });
