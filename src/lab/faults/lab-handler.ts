/** A part of what the laboratory's page can ask for. */

/** Answers what is its own; undefined for all other requests. */
export type LabHandler = (request: Request) => Promise<Response | undefined>;
