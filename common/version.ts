/** The release of both programs; a test keeps it the same as in package.json. */
export const VERSION = '0.2.0';
