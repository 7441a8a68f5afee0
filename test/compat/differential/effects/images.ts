import type { Request } from '../request.ts';
import { contents, ENVIRONMENT, owners, prints, tries } from './facts.ts';
import {
  absent,
  create,
  discard,
  executed,
  exited,
  IMAGE,
  inspect,
  post,
  probe,
  ran,
  remove,
  shell,
  started,
} from './steps.ts';

const CONFIG = [
  ...['Cmd', 'Entrypoint', 'Env', 'ExposedPorts', 'Healthcheck', 'Labels', 'OnBuild', 'Shell'],
  ...['StopSignal', 'User', 'Volumes', 'WorkingDir', 'ArgsEscaped'],
].map((field) => `Config.${field}`);

const MAKE_FILES =
  'mkdir -p /d/sub; cd /d; echo a >file; chown 5:6 file; chmod 4750 file; ln file hard; ' +
  'ln -s file soft; mkfifo fifo; rm -r /www/cgi-bin /bin/vi';
const FILES = [
  `find /d /www -exec stat -c 'stat %n=%F %u:%g %a' {} +`,
  prints('links', 'stat -c %h /d/file'),
  tries('removed file', '[ -e /bin/vi ]'),
];

const DOCKERFILE = `FROM ${IMAGE} AS wanted
ARG WORD=default
ENV PATH=/x:$PATH
RUN ${MAKE_FILES}; (echo $WORD; grep extra /etc/hosts; ls /sys/class/net | grep eth) >/d/seen; true
COPY --chown=7:8 copied /d/
WORKDIR /d/work
FROM wanted
RUN false
`;

function copied(query: Record<string, string>, files: Record<string, string>): Request {
  return { method: 'PUT', path: '/containers/probe/archive', query, files, only: [] };
}

/** What images and containers contain after a commit, a build, an import or a copy. */
export const imageProbes = [
  probe(
    'a commit',
    create('source', {
      Cmd: shell(MAKE_FILES),
      Env: ['A=1'],
      ArgsEscaped: true,
      OnBuild: ['RUN true'],
      Shell: ['sh', '-ec'],
    }),
    post('/containers/source/start'),
    exited('source'),
    post('/commit', undefined, {
      container: 'source',
      repo: 'probe',
      tag: 'changed',
      author: 'me',
      comment: 'why',
      changes: 'ENV B=$A/x',
    }),
    inspect('/images/probe:changed/json', [...CONFIG, 'Author', 'Comment']),
    ran({ Image: 'probe:changed' }, ...FILES, ENVIRONMENT),
    post(
      '/commit',
      {
        ArgsEscaped: true,
        Cmd: ['b'],
        Entrypoint: ['a'],
        Env: ['C=3'],
        ExposedPorts: { '80/tcp': {} },
        Healthcheck: {
          Test: ['CMD', 'true'],
          Interval: 1e9,
          Timeout: 2e9,
          StartPeriod: 3e9,
          StartInterval: 4e9,
          Retries: 5,
        },
        Labels: { a: 'b' },
        OnBuild: ['RUN false'],
        Shell: ['ash', '-c'],
        StopSignal: 'SIGINT',
        User: '5',
        Volumes: { '/v': {} },
        WorkingDir: '/d',
      },
      { container: 'source', repo: 'probe', tag: 'configured' },
    ),
    inspect('/images/probe:configured/json', CONFIG),
    discard('source'),
    remove('/images/probe:changed'),
    remove('/images/probe:configured'),
  ),
  probe(
    'a build',
    {
      ...post('/build', undefined, {
        dockerfile: 'Other',
        t: 'probe:built',
        target: 'wanted',
        buildargs: '{"WORD":"given"}',
        labels: '{"a":"b"}',
        extrahosts: 'extra:203.0.113.1',
      }),
      files: { Other: DOCKERFILE, copied: 'text' },
    },
    inspect('/images/probe:built/json', CONFIG),
    ran({ Image: 'probe:built' }, ...FILES, contents('/d/seen'), ENVIRONMENT),
    remove('/images/probe:built'),
  ),
  probe(
    'an import',
    {
      ...post('/images/create', undefined, {
        fromSrc: '-',
        repo: 'probe',
        tag: 'imported',
        message: 'why',
        changes: 'CMD ["/a"]',
        platform: 'linux/arm64',
      }),
      files: { a: 'text' },
    },
    inspect('/images/probe:imported/json', [...CONFIG, 'Comment', 'Architecture', 'Os']),
    post('/images/probe:imported/tag', undefined, { repo: 'probe', tag: 'other' }),
    remove('/images/probe:imported'),
    {
      ...post('/containers/create', { Image: 'probe:other' }, { platform: 'linux/s390x' }),
      fails: true,
    },
    create('probe', { Image: 'probe:other' }),
    { method: 'GET', path: '/containers/probe/archive', query: { path: '/a' }, isArchive: true },
    { ...remove('/images/probe:other'), fails: true },
    remove('/images/probe:other', { force: '1' }),
    absent('/images/probe:other/json'),
    discard('probe'),
    post('/images/prune'),
  ),
  probe(
    'a copy',
    started('probe', { User: 'nobody' }),
    copied({ path: '/tmp' }, { plain: 'a' }),
    copied({ path: '/tmp', copyUIDGID: '1' }, { owned: 'a' }),
    { ...copied({ path: '/', noOverwriteDirNonDir: '1' }, { www: 'a' }), fails: true },
    executed('probe', [owners('/tmp/plain /tmp/owned /www')]),
    { method: 'HEAD', path: '/containers/probe/archive', query: { path: '/tmp/plain' } },
    {
      method: 'HEAD',
      path: '/containers/probe/archive',
      query: { path: '/tmp/none' },
      fails: true,
    },
    discard('probe'),
  ),
];
