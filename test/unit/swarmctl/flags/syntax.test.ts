import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import fc from '../../../support/fast-check.ts';
import { run } from '../run.ts';
import { type CommandSample, commandLines, spellings } from './command-lines.ts';
import { docker, NO_DAEMON } from './docker-cli.ts';
import { Recorder } from './recorder.ts';

const LINES_PER_COMMAND = 15;
const TEXTS = ['abc', '-x', '--', '--help', 'a=b', '=a', 'a,b', 'a b', ''];
const PAIRS = ['A=b', 'B=c=d', '-C=-d', 'D=', 'E=a,b'];

/** Only flags that Docker 20.10 has too. */
const SAMPLES: readonly CommandSample[] = [
  {
    command: 'create',
    operands: ['img'],
    passesThrough: true,
    flags: {
      '-i --interactive -t --tty -P --read-only --init': [],
      '-e --env -l --label': PAIRS,
      '-h --hostname -u -w --dns-opt --dns-option': TEXTS,
      '-p --publish': ['80:80', '127.0.0.1:53:53/udp'],
      '--oom-score-adj': ['-5'],
      '--restart': ['always', ''],
      '--health-cmd': ['true', ''],
    },
  },
  {
    command: 'run --sig-proxy --net=n',
    operands: ['img'],
    passesThrough: true,
    flags: {
      '-d --detach -i -P --rm --sig-proxy': [],
      '-h': TEXTS,
      '--net-alias': ['a', 'b'],
      '-m': ['64m'],
    },
  },
  {
    command: 'exec',
    operands: ['box', 'sh'],
    passesThrough: true,
    flags: { '-t --privileged': [], '-e': PAIRS, '-u --user -w': TEXTS },
  },
  {
    command: 'service create --no-resolve-image --replicas=2',
    operands: ['img:1'],
    passesThrough: true,
    flags: {
      '-d -q -t --read-only': [],
      '-e -l --container-label': PAIRS,
      '-u -w --hostname': TEXTS,
    },
  },
  {
    command: 'service update',
    operands: ['web'],
    flags: {
      '-d -q -t --tty --read-only --force': [],
      '--label-add': PAIRS,
      '--env-rm': ['OLD'],
      '-u': TEXTS,
    },
  },
  {
    command: 'network create --subnet=10.1.0.0/24,10.2.0.0/24 --gateway 10.1.0.1,10.2.0.1',
    operands: ['n'],
    flags: { '--internal --attachable': [], '-o --opt --label': PAIRS, '-d': ['overlay'] },
  },
  {
    command: 'network connect',
    operands: ['n', 'box'],
    flags: {
      '--alias': ['a', 'b,c', '"d,e",f', ''],
      '--driver-opt': ['a=1,b=2', '"c=1,d=2"'],
      '--link': ['db:sql'],
      '--link-local-ip': ['169.254.0.1,169.254.0.2'],
    },
  },
  {
    command: 'ps',
    operands: [],
    flags: {
      '-a --all --no-trunc': [],
      '-f': ['name=-a', 'label=a=b'],
      '--filter': ['id=1', ''],
      '-n': ['3'],
    },
  },
  { command: 'rm', operands: ['box', 'other'], flags: { '-f --force -v --volumes': [] } },
  {
    command: 'build',
    operands: ['DIRECTORY'],
    flags: {
      '-q --no-cache --pull': [],
      '-m --memory-swap --shm-size': ['64m'],
      '-c --cpu-period --cpu-quota': ['2000'],
      '--cpuset-cpus --cpuset-mems --cgroup-parent': ['1,2'],
      '--ulimit': ['nofile=10:20'],
      '--cache-from': ['a,b'],
    },
  },
];

/** Defaults that Docker spells out, and that swarmctl leaves to the daemon. */
const DEFAULTS =
  /MemorySwappiness=-1$|RestartPolicy.Name=no$|^\?(dockerfile=Dockerfile|version=1|rm=1|networkmode=default)$|^.CheckDuplicate=/;

async function startRecorder(t: TestContext): Promise<Recorder> {
  const recorder = await Recorder.start(join(await tempDir(t), 'socket'));
  onEnd(t, () => recorder.stop());
  return recorder;
}

for (const sample of SAMPLES) {
  test(`${sample.command}: generated command lines make the same requests as with docker`, async (t) => {
    const recorder = await startRecorder(t);
    const directory = await tempDir(t);
    await writeFile(join(directory, 'Dockerfile'), 'FROM scratch\n');
    const hosts = ['-H', '--host'].flatMap((name) => spellings(name, recorder.host));
    const requests = () => recorder.take().filter((fact) => !DEFAULTS.test(fact));
    for (const [at, words] of fc.sample(commandLines(sample), LINES_PER_COMMAND).entries()) {
      const host = hosts[at % hosts.length] ?? [];
      const args = [...host, ...words.map((word) => word.replace('DIRECTORY', directory))];
      const theirs = await docker(args);
      const expected = requests();
      assert.notDeepEqual(expected, [], `${JSON.stringify(args)}: ${theirs.stderr}`);
      await run(undefined, args, { env: { SWARM_HOST: NO_DAEMON } });
      assert.deepEqual({ args, requests: requests() }, { args, requests: expected });
    }
  });
}

test('what docker refuses is refused, before any request', async (t) => {
  const recorder = await startRecorder(t);
  const wrong = '-az -a= --all= --all=maybe -qa=maybe --al ---all --=a -=a -f -af --filter -a-all';
  for (const word of wrong.split(' ')) {
    const theirs = await docker(['ps', word], recorder.host);
    const ours = await run(undefined, ['ps', word], { env: { SWARM_HOST: recorder.host } });
    assert.deepEqual([theirs.code, ours.code, recorder.take()], [125, 125, []], word);
  }
});
