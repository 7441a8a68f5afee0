/** The Docker Engine API that this server speaks, and the engine release whose behaviour it has. */
export const API_VERSION = '1.50';
/** Clients may pin a version up to this one; those that negotiate get `API_VERSION`. */
export const MAX_API_VERSION = '1.57';
export const MIN_API_VERSION = '1.24';
export const ENGINE_VERSION = '28.2.2';
