export { NO_RESPONSE, type Outcome, parseAccessLog, parseOutcome } from './access-log.ts';
export {
  addCertificate,
  addServer,
  deleteServer,
  disableServer,
  replaceCertificate,
  setSplit,
} from './commands.ts';
export { countingNames, withCompanions } from './companions.ts';
export { compileHost } from './host.ts';
export { RETRIES, renderConfig } from './render.ts';
export { START_RELAYING } from './rules/relay.ts';
export { parseSampleKey, type SampleKey, TABLES } from './rules/sampling.ts';
export { canaryIdIn, splitEntries } from './rules/split.ts';
export { activeSplit, parseServerName, serversOf } from './servers.ts';
export { CONFIG_FILE, FILES } from './syntax.ts';
export { targetsOf, versionWith } from './targets.ts';
export type * from './types.ts';
export { parseVersion } from './version.ts';
