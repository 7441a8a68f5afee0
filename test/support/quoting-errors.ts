import assert from 'node:assert/strict';
import { errorMessage } from '../../common/base/errors.ts';
import { checkLogConfig } from '../../common/docker/logs/log-config.ts';
import { expandTemplate, sampleScope } from '../../common/workloads/tasks/template.ts';
import { Secret } from '../../proto/gen/swarm/objects.ts';
import { ContainerSpec } from '../../proto/gen/swarm/specs.ts';
import { injectedFiles } from '../../worker/agent/container/files.ts';

const MOUNT = "failed to mount local volume: error while mounting volume '/volumes/data/_data'";

/** Errors that quote the word `canary` from a hidden value, each with what a reader must still learn. */
export function quotingErrors(): [error: string, cause: RegExp][] {
  return [
    [
      `${MOUNT}: ENOENT: no such file or directory, open '/canary'`,
      /data.*device: ENOENT, no such/,
    ],
    [
      `${MOUNT}: error resolving passed in network volume address canary: ENOTFOUND`,
      /resolve.*ENOTFOUND/,
    ],
    [`${MOUNT}: mount /canary: EACCES`, /mount call failed: EACCES, permission denied/],
    [secretError('{{ canary'), /secret key .*syntax error/],
    [secretError('{{.canary}}'), /secret key .*field that does not exist/],
    [secretError('{{canary}}'), /secret key .*undefined function/],
    [secretError('canary\n{{secret (secret "key")}}'), /references a secret/],
    [thrownBy(() => expandTemplate('" canary {{.No}}', scope())), /field that does not exist/],
    [logError({ 'syslog-address': "': canary" }), /syslog-address.*expected udp/],
    [logError({ mode: 'canary' }), /mode.*expected blocking/],
    [logError({ tag: '{{.canary}}' }), /log option tag.*field/],
    [logError({ 'env-regex': '(canary' }), /env-regex: syntax error/],
    ['invalid environment variable: =canary', /environment variable: no name/],
    [
      'the "before" snapshot hook of service db exited with code 3: canary',
      /db exited with code 3/,
    ],
    ['cannot pull from https://ann:canary@mirror.example/v2', /@mirror\.example/],
    [
      'cannot deliver logs to gelf at tcp://canary:1 (getaddrinfo ENOTFOUND canary): 3 line(s) of 1 container(s) wait on disk',
      /gelf: ENOTFOUND.*3 line/,
    ],
    // Of 0.1.0. The last one was cut to the length of a task's error.
    ["invalid max-size: 'canary'", /max-size/],
    ['template wants config "canary", which is not set', /references a config/],
    ['template "password: canary…', /template cannot be expanded/],
  ];
}

function scope() {
  return sampleScope({ name: 'web', labels: {} });
}

function logError(options: Record<string, string>): string {
  return thrownBy(() => checkLogConfig({ name: 'syslog', options }));
}

function secretError(text: string): string {
  const spec = { data: Buffer.from(text), templating: { name: 'golang' } };
  const secrets = new Map([['id', Secret.fromPartial({ spec })]]);
  const container = ContainerSpec.fromPartial({ secrets: [{ secretId: 'id', secretName: 'key' }] });
  return thrownBy(() =>
    injectedFiles(container, { secrets, configs: new Map(), complete: true }, scope()),
  );
}

function thrownBy(action: () => unknown): string {
  try {
    action();
  } catch (error) {
    return errorMessage(error);
  }
  assert.fail('it did not throw');
}
