export { parseAccessLog } from './access-log.ts';
export {
  addCertificate,
  addServer,
  deleteServer,
  disableServer,
  replaceCertificate,
} from './commands.ts';
export { compileHost } from './host.ts';
export { START_RELAYING } from './relay.ts';
export { renderConfig } from './render.ts';
export { parseServerName, serversOf } from './servers.ts';
export { CONFIG_FILE } from './syntax.ts';
export type * from './types.ts';
export { parseVersion } from './version.ts';
