import { accountFiles, type DebianRecipe } from './recipe.ts';

const NEXT_VERSION = '16.5.3';
/** Indirect dependencies are listed too, so that every version is pinned. */
const DEPENDENCIES = {
  [`@next/swc-linux-${process.arch}-gnu`]: NEXT_VERSION,
  '@next/env': NEXT_VERSION,
  '@next/safe-image-optimization': '0.0.5',
  '@swc/helpers': '0.5.24',
  'baseline-browser-mapping': '2.11.46',
  'caniuse-lite': '1.0.30001835',
  'client-only': '0.0.1',
  nanoid: '3.3.20',
  next: NEXT_VERSION,
  picocolors: '1.1.1',
  postcss: '8.5.23',
  react: '19.3.1',
  'react-dom': '19.3.1',
  scheduler: '0.28.0',
  'source-map-js': '1.3.0',
  'styled-jsx': '5.1.6',
};

const LAYOUT = 'export default ({ children }) => <html><body>{children}</body></html>;';

const PAGE = `export const dynamic = 'force-dynamic';
export default async function Page() {
  const url = process.env.BACKEND_URL;
  const response = url && (await fetch(url, { signal: AbortSignal.timeout(10000) }));
  return <h1>{response ? await response.text() : 'Notes'}</h1>;
}`;

const NOTES = `import { appendFile, readFile } from 'node:fs/promises';
export async function GET() {
  return new Response(await readFile('/app/data/notes', { flag: 'a+' }));
}
export async function POST(request) {
  await appendFile('/app/data/notes', (await request.text()) + '\\n');
  return new Response(null, { status: 201 });
}`;

/**
 * An application in Next.js's standalone output, whose server.js binds $HOSTNAME. `/` renders the
 * response of $BACKEND_URL, and `/api/notes` stores lines in /app/data.
 */
export const NEXTJS: DebianRecipe = {
  packages: ['libstdc++6'],
  programs: ['usr/bin/node'],
  sources: {
    'src/package.json': JSON.stringify({ private: true, dependencies: DEPENDENCIES }),
    'src/next.config.js':
      "module.exports = { output: 'standalone', outputFileTracingRoot: __dirname };",
    'src/app/layout.js': LAYOUT,
    'src/app/page.js': PAGE,
    'src/app/api/health/route.js': "export const GET = () => new Response('ok');",
    'src/app/api/notes/route.js': NOTES,
  },
  // Debian 12's Node.js is too old for Next.js. The compiler gets no network but loopback.
  build: `install -D "$(node -p process.execPath)" usr/bin/node
    cd src
    npm install --prefix . --omit optional --ignore-scripts --no-package-lock --no-audit --no-fund
    NEXT_TELEMETRY_DISABLED=1 unshare --net sh -c 'ip link set lo up && node_modules/.bin/next build'
    cd ..
    mv src/.next/standalone app
    mv src/.next/static app/.next
    rm -r src
    mkdir app/data
    chown -R 1001:1001 app`,
  files: accountFiles('nextjs', 1001, '/app'),
  cmd: ['node', 'server.js'],
  user: 'nextjs',
  workingDir: '/app',
  env: ['NODE_ENV=production', 'NEXT_TELEMETRY_DISABLED=1', 'PORT=3000'],
  exposedPorts: ['3000/tcp'],
};
