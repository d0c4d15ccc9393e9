/** A handler for some of the lab's endpoints. */

/** Returns a response for its own endpoints, and undefined for all other requests. */
export type LabHandler = (request: Request) => Promise<Response | undefined>;
