/**
 * The names of the data files and folders. Each way to run kvnode uses them to find its own data,
 * and to recognize the data of the other ways.
 */

/** The SQLite database in the data directory of every node and controller. */
export const DATABASE_FILE = "kvnode.db";

/** The value of DATA_DIR for a node that stores nothing. */
export const IN_MEMORY = "none";

/**
 * The folder in the working directory that holds the nodes' default data directories. It is not
 * DATA_FOLDER, which `kvnode redis-server` may replace as a whole.
 */
export const NODES_FOLDER = "kvnode-nodes";

/**
 * The data directory of `kvnode redis-server`, inside Redis's `dir`. In the working directory, it
 * holds the default directories of controllers.
 */
export const DATA_FOLDER = "kvnode-data";

/**
 * The subdirectory that keeps the data of `kvnode cluster --auto-failover` apart from that of a
 * partitioned cluster.
 */
export const GROUP_DIRECTORY = "group";
