/** `npm run build -- docs` writes packaging/swarmd.yaml, with every option commented out. */
import { writeFile } from 'node:fs/promises';
import { DEFAULT_FILE, daemonOptions } from '../swarmd/options/options.ts';

export const PAGE = 'packaging/swarmd.yaml';
const WIDTH = 98;

if (process.argv[2] === '--write') await writeFile(PAGE, defaultConfig());

export function defaultConfig(): string {
  const intro =
    `${DEFAULT_FILE}: the options of swarmd. Commented lines show defaults or examples. ` +
    '"systemctl reload swarmd" applies the options marked (reload). The others require ' +
    '"systemctl restart swarmd", which leaves containers running.';
  const options = daemonOptions.map(({ key, description, example, isLive }) =>
    [comment(`${description}${isLive ? ' (reload)' : ''}`), `#${key}: ${example}`].join('\n'),
  );
  return `${[comment(intro), ...options].join('\n\n')}\n`;
}

/** Lines of a comment that fit on a screen. */
function comment(text: string): string {
  const lines = [''];
  for (const word of text.split(' ')) {
    if (`${lines.at(-1)} ${word}`.length > WIDTH) lines.push('');
    lines.push(`${lines.pop()} ${word}`);
  }
  return lines.map((line) => `#${line}`).join('\n');
}
