import { writeFile } from 'node:fs/promises';
import { pemFor } from '../../support/route-secrets.ts';
import { NODE_MOUNTS } from '../node-mounts.ts';

/**
 * Speaks only the port, protocol and path layout of its environment, and answers `VERSION BODY-LENGTH`.
 * Without a version, it names the proxy instead. It is slow enough that requests are always in flight.
 * It exits at once on SIGTERM, unless it has to close the connections that Traefik keeps.
 */
const SOURCE = `
  const { VERSION, PORT = 8000, PROTOCOL = 'http', LAYOUT, DEFECT, GRACEFUL } = process.env;
  if (DEFECT === 'exits') process.exit(1);
  const pem = require('fs').readFileSync('/app/task.pem');
  const library = { http: 'http', https: 'https', h2c: 'http2', grpc: 'http2' }[PROTOCOL];
  let isStopping = false;
  require(library).createServer({ key: pem, cert: pem }, async (request, response) => {
    const body = await require('stream/consumers').text(request).catch(String);
    const isKnown = !LAYOUT || request.url.startsWith('/app') === (LAYOUT === 'prefixed');
    response.statusCode = DEFECT ? 500 : isKnown ? 200 : 404;
    if (isStopping) response.setHeader('connection', 'close');
    const name = VERSION ?? request.headers['x-forwarded-server'] ?? 'routes';
    setTimeout(() => response.end(name + ' ' + body.length), 15);
  }).listen(PORT);
  process.on('SIGTERM', () => {
    if (!GRACEFUL) process.exit();
    isStopping = true;
    setTimeout(process.exit, 2000);
  });`;

export const COMMAND = ['/node', '/app/main.cjs'];

/** Writes the application into `directory`. Resolves with its mounts, as `SOURCE:TARGET:ro`. */
export async function installApplication(directory: string): Promise<string[]> {
  await writeFile(`${directory}/main.cjs`, SOURCE);
  await writeFile(`${directory}/task.pem`, await pemFor('task'));
  const node = NODE_MOUNTS.map((flag) => flag.replace(/.*src=(.*),dst=(.*),.*/, '$1:$2:ro'));
  return [...node, `${directory}:/app:ro`];
}

export function mountFlags(mounts: readonly string[]): string[] {
  return mounts.map((one) => one.replace(/(.*):(.*):ro/, '--mount=type=bind,src=$1,dst=$2,ro'));
}
