export const LINEAGE_FEATURE_LEVEL = 4;
