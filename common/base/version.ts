/** The release of both programs; a test keeps it the same as in package.json. */
export const VERSION = '0.5.0';

/** The feature level of this release. manager/admission/features.ts lists what each level adds. */
export const FEATURE_LEVEL = 5;
