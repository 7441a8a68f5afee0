// The releases of a service in the Engine API. None of this is Docker's.

/** Of skipping the response check, of `check=PATH`, and of a rollback to the earlier release. */
export const RELEASES_FEATURE_LEVEL = 5;
