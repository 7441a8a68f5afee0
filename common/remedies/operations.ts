// Operations on services and secrets, whose commands differ for a stack.

import type { Rendered, SecretRemedy, ServiceRemedy, VersionRemedy } from './remedy.ts';
import { renderSpecChange } from './spec-changes.ts';

const SKIP = '--skip-response-check';
const LOGIN = '--with-registry-auth';

export function renderOperation({ action, service }: ServiceRemedy): Rendered {
  const { name, file } = service;
  const update = (flag: string) => run('service', 'update', flag, name);
  const lifecycle = (plain: Rendered) =>
    file ? run('stack', action, '-p', file.stack, name) : plain;
  switch (action) {
    case 'retry':
      return file ? deployAgain(file.stack) : { text: 'update the service again' };
    case 'restart':
      if (file?.step !== undefined) return deployAgain(file.stack);
      return {
        ...(file?.isDocker ? update('--force') : lifecycle(update('--force'))),
        cost: 'replaces-tasks',
      };
    case 'start':
      return lifecycle(run('service', 'scale', `${name}=1`));
    case 'stop':
      return lifecycle(run('service', 'scale', `${name}=0`));
    case 'roll-back':
      return {
        ...run('service', 'rollback', name),
        ...(file && { after: ' and revert the Compose file' }),
      };
    case 'accept-release':
      return file && !file.isDocker
        ? deployAgain(file.stack, SKIP)
        : { ...update(SKIP), text: 'accept it with' };
    case 'skip-response-check':
      if (!file) return { text: `repeat the update with ${SKIP}` };
      return file.isDocker
        ? renderSpecChange({ action: 'set', service, values: { 'response-timeout': '0ms' } })
        : deployAgain(file.stack, SKIP);
    case 'send-login':
      return file ? deployAgain(file.stack, LOGIN) : update(LOGIN);
  }
}

export function renderRotation({ secret, stack }: SecretRemedy): Rendered {
  return stack === undefined
    ? { ...run('secret', 'rotate', secret, 'FILE'), placeholder: 'FILE' }
    : {
        ...deployAgain(stack),
        text: `change the source of secret ${secret} and deploy stack ${stack} again`,
      };
}

export function renderVersion({ service, kind, name }: VersionRemedy): Rendered {
  return service.file && !service.file.isDocker
    ? deployAgain(service.file.stack)
    : run('service', 'update', `--${kind}-add`, name, service.name);
}

function run(...args: readonly string[]): Rendered {
  return { text: 'run', command: ['swarmctl', ...args] };
}

function deployAgain(stack: string, ...flags: readonly string[]): Rendered {
  return { text: ['deploy again', ...flags].join(' with '), deploy: { stack, edits: [], flags } };
}
