import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { type Header, pack } from 'tar-stream';
import { systemClock } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { parseDockerfile } from '../../../../common/docker/dockerfile/parser.ts';
import { baseImages } from '../../../../worker/engine/build/base-images.ts';
import { buildArguments } from '../../../../worker/engine/build/buildah/arguments.ts';
import { Builder } from '../../../../worker/engine/build/builder.ts';
import type {
  BuildOptions,
  ImageDetail,
  ImagesApi,
  ProgressMessage,
} from '../../../../worker/engine/types.ts';
import { tarEntries } from '../../../../worker/runtime/image/archive/tar-entries.ts';
import { Lab, logText, skipReason } from './harness.ts';

const HOST = { os: 'linux', architecture: 'amd64' };
const OPTIONS: BuildOptions = {
  dockerfile: 'Dockerfile',
  tags: [],
  args: {},
  labels: {},
  target: '',
  noCache: false,
  cacheFrom: [],
  pull: false,
  network: 'host',
  platform: '',
  extraHosts: [],
  limits: {},
  auth: {},
};

function context(
  files: Record<string, string | Buffer>,
  more: Header[] = [],
): AsyncIterable<Buffer> {
  const tar = pack();
  for (const [name, text] of Object.entries(files)) tar.entry({ name }, text);
  for (const header of more) tar.entry(header);
  tar.finalize();
  return tar as unknown as AsyncIterable<Buffer>;
}

describe('the base images of a Dockerfile', () => {
  const found = (lines: string[], init: { args?: Record<string, string>; target?: string } = {}) =>
    baseImages(parseDockerfile(lines.join('\n')), {
      args: {},
      target: '',
      host: HOST,
      platform: HOST,
      ...init,
    });
  const references = (...args: Parameters<typeof found>) =>
    found(...args).map(({ reference }) => reference);

  it('are what it begins with and copies from, but for its own stages', () => {
    const dockerfile = [
      '# FROM nothing',
      'from golang:1 AS Build',
      'RUN --mount=type=bind,from=tools,target=/t \\',
      '  # FROM nothing either',
      '  make \\',
      '  FROM=here',
      'FROM scratch as empty',
      'FROM build',
      'COPY --chown=1 --from=build /a /a',
      'COPY --from=0 /a /a',
      'COPY --from=host:5000/x /b /b',
    ];
    assert.deepEqual(references(dockerfile), ['golang:1', 'tools', 'host:5000/x']);
    assert.deepEqual(references(dockerfile, { target: 'build' }), ['golang:1', 'tools']);
  });

  it('are named with arguments', () => {
    const dockerfile = [
      'ARG TAG=1 NAME="a/b"',
      'ARG EMPTY',
      `FROM --platform=$BUILDPLATFORM \${NAME}:$TAG\${EMPTY:+-x}`,
      'ARG TAG=5',
      `FROM c:\${EMPTY:-2}-$TARGETARCH`,
    ];
    assert.deepEqual(references(dockerfile), ['a/b:1', 'c:2-amd64']);
    const args = { TAG: '9', EMPTY: 'e' };
    assert.deepEqual(references(dockerfile, { args }), ['a/b:9-x', 'c:e-amd64']);
    assert.equal(found(dockerfile)[0]?.platform, 'linux/amd64');
  });

  it('are not looked for in heredocs', () => {
    const dockerfile = [
      'FROM python',
      'RUN python <<EOF && cat <<-"TWO WORDS"',
      'from os import path',
      'EOF',
      '\tFROM nothing \\',
      '\tTWO WORDS',
      "COPY << 'END' /file",
      'from sys import argv',
      'END',
      'RUN echo $((1 << 2)) "<<QUOTED" <<<word',
      'FROM last',
    ];
    assert.deepEqual(references(dockerfile), ['python', 'last']);
    const open = ['FROM python', 'RUN python <<EOF', 'from os import path'];
    assert.throws(() => found(open), /Dockerfile line 2: unterminated heredoc/);
  });

  it('are found with the escape character of the directive, which only the first lines can set', () => {
    const rest = ['FROM `', '', ' a', 'RUN dir c:\\', 'FROM b'];
    assert.deepEqual(references(['# syntax=x', '# escape = `', ...rest]), ['a', 'b']);
    assert.deepEqual(references(['FROM a', '# escape=`', 'RUN x \\', 'FROM b']), ['a']);
  });

  it('are found in every mount, and in quoted flags', () => {
    const run = 'RUN --mount=from=a,target=/a --mount="type=bind,from=b" x --mount=from=no';
    assert.deepEqual(references(['FROM scratch', run, 'COPY --from="c" x y']), ['a', 'b', 'c']);
  });

  it('are refused with the line where FROM is malformed', () => {
    assert.throws(() => found(['FROM a', 'from os import path']), /line 2: expected FROM IMAGE/);
    assert.throws(() => found(['', 'FROM $UNSET']), /line 2: the base name \$UNSET is blank/);
    assert.throws(() => found([`FROM \${A:?needed}`]), /line 1: failed to process .*: A: needed/);
  });
});

describe('the command line of a build', () => {
  const places = { context: '/c', dockerfile: '/d', idFile: '/id' };

  it('has an option for everything that was asked for, and no others', () => {
    const limits = {
      Memory: 1024,
      MemorySwap: -1,
      CpusetCpus: '0',
      CpuShares: 0,
      Ulimits: [{ Name: 'nofile', Soft: 1, Hard: 2 }],
    };
    const options = {
      ...OPTIONS,
      args: { A: '--b c' },
      labels: { l: '' },
      target: 't',
      noCache: true,
      platform: 'linux/arm64',
      extraHosts: ['h:::1'],
      limits,
    };
    const all = buildArguments(options, places, { bases: { 'x:$A': 'ab' }, network: [] });
    const given = [
      '--build-context=x:$A=container-image://ab',
      '--build-arg=A=--b c',
      '--label=l=',
      '--target=t',
      '--no-cache',
      '--platform=linux/arm64',
      '--add-host=h:::1',
      '--cpuset-cpus=0',
      '--memory=1024',
      '--memory-swap=-1',
      '--ulimit=nofile=1:2',
      '--',
      '/c',
    ];
    assert.deepEqual(all.slice(-given.length), given);
    assert.equal(
      buildArguments(OPTIONS, places, { bases: {}, network: [] }).length,
      all.length - given.length + 2,
    );
  });
});

describe('a build', { skip: skipReason }, () => {
  let dir: string;
  let program: string;
  before(async () => {
    dir = await mkdtemp(join(tmpdir(), 'swarm-build-'));
    program = join(dir, 'buildah');
    await mkdir(join(dir, 'state'));
    const script = `#!/bin/sh
for word; do
  case "$word" in
    --version) echo buildah version 1.28.2;;
    --file=*) cat "\${word#*=}";;
    --build-context=*) echo "FROM \${word#*image://}";;
    --iidfile=*) printf sha256:new > "\${word#*=}";;
    --target=fail) echo 'Error: exit status 3' >&2; exit 3;;
    --target=full) echo 'Error: writing blob: no space left on device' >&2; exit 125;;
    --target=full-step) printf 'cp: No space left on device\\nError: exit status 3' >&2; exit 3;;
    --target=wait) echo waits; exec sleep 1000;;
    inspect) echo '{"rootfs":{"diff_ids":[]}}';;
  esac
done
echo "$@" >> ${dir}/calls
`;
    await writeFile(program, script, { mode: 0o755 });
  });
  after(() => rm(dir, { recursive: true, force: true }));

  const imageOf = (id: string, architecture: string, OnBuild: string[] = []) =>
    ({ id, os: 'linux', architecture, layers: [], config: { OnBuild } }) as unknown as ImageDetail;

  const builder = (name = program) => {
    const calls: string[] = [];
    const images: Partial<ImagesApi> = {
      inspect: async (reference) => {
        const id = reference.startsWith('sha256:') ? reference : `id-of-${reference}`;
        const OnBuild = reference === 'triggers' ? ['RUN --mount=target=/in true'] : [];
        return imageOf(id, 'amd64', OnBuild);
      },
      pull: async (id, { platform }) => {
        calls.push(`pulls ${id} for ${platform}`);
        if (id === 'local') throw new SwarmError('SWM_NOT_FOUND', 'no such repository');
        return imageOf(`pulled-${id}`, id === 'single' ? 'amd64' : 'arm64');
      },
      assemble: async () => 'sha256:new',
      tag: async (id, repo) => void calls.push(`${id} is ${repo}`),
      save: async () => Readable.from([Buffer.from('saved')]),
    };
    const emitted: string[] = [];
    const events = {
      emit: (...words: unknown[]) => void emitted.push(words.slice(0, 3).join(' ')),
    };
    const networks = { open: async () => ({ arguments: [], close: async () => {} }) };
    const init = {
      dir: join(dir, 'state'),
      runDir: join(dir, 'run'),
      platform: HOST,
      program: name,
    };
    return {
      calls,
      emitted,
      builder: new Builder(
        {
          clock: systemClock,
          events,
          images: images as ImagesApi,
          logger: { warn() {} },
          reclaimer: { reclaim: async () => false, retryingWorkload: (action) => action() },
          onBuildEnd() {},
          networks,
        },
        init,
      ),
    };
  };

  const left = () => readdir(join(dir, 'state'));

  it('passes on what is printed, names the result, and leaves its cache alone', async () => {
    const { builder: one, calls } = builder();
    const printed: ProgressMessage[] = [];
    const files = { 'sub/File': 'FROM base\nCMD x\n' };
    const options = { ...OPTIONS, dockerfile: './sub/File', tags: ['mine'] };
    const init = { progress: (message: ProgressMessage) => void printed.push(message) };
    const built = await one.build(context(files), options, init);
    assert.deepEqual(built, { id: 'sha256:new', names: ['mine:latest'] });
    assert.deepEqual(calls, ['sha256:new is mine:latest']);
    const text = printed.map(({ stream }) => stream).join('');
    assert.equal(text, `${files['sub/File']}FROM base\n`);
    assert.deepEqual(await left(), []);
    const run = await readFile(join(dir, 'calls'), 'utf8');
    assert.match(run, /--build-context=base=container-image:\/\/id-of-base /);
  });

  it('pulls a base image that is here for another platform only', async () => {
    const files = { Dockerfile: 'FROM base\nFROM --platform=$BUILDPLATFORM tools' };
    const { builder: one, calls } = builder();
    await one.build(context(files), { ...OPTIONS, platform: 'linux/arm64' }, { progress() {} });
    assert.deepEqual(calls, ['pulls base for linux/arm64']);
  });

  const printedBy = async (Dockerfile: string | Buffer, options: Partial<BuildOptions> = {}) => {
    let text = '';
    const progress = ({ stream = '' }: ProgressMessage) => {
      text += stream;
    };
    await builder().builder.build(
      context({ Dockerfile }),
      { ...OPTIONS, ...options },
      { progress },
    );
    return text;
  };

  it('explains a full disk, and keeps the exit code of a step', async () => {
    const full = { code: 'SWM_RESOURCE_EXHAUSTED', hint: /for rollbacks.*--cluster rmi/ };
    await assert.rejects(printedBy('FROM base', { target: 'full' }), {
      ...full,
      message: /^no disk space left on this node for the build/,
    });
    await assert.rejects(printedBy('FROM base', { target: 'full-step' }), { ...full, exitCode: 3 });
  });

  it('refuses a base image that exists only for another platform', async () => {
    for (const base of ['single', 'local']) {
      await assert.rejects(
        printedBy(`FROM ${base}`, { platform: 'linux/arm64' }),
        /does not match the specified platform: wanted linux\/arm64, actual: linux\/amd64/,
      );
    }
  });

  it('gives each stage its own platform of one base image', async () => {
    const dockerfile =
      'FROM --platform=$BUILDPLATFORM base AS tools\nFROM \\\n base AS app\nCMD x\n';
    const text = await printedBy(dockerfile, { platform: 'linux/arm64' });
    assert.match(text, /base AS tools\nFROM pulled-base AS app\n\nCMD x\n/);
  });

  it('reads a Dockerfile with a BOM, CRLF or UTF-16, and refuses Latin-1', async () => {
    const text = '\uFEFFFROM base\r\nCMD x \\\r\n y\r\n';
    for (const encoding of ['utf8', 'utf16le'] as const) {
      const printed = await printedBy(Buffer.from(text, encoding));
      assert.equal(printed, 'FROM base\nCMD x \\\n y\nFROM base\n');
    }
    const latin1 = Buffer.from('# gr\xfcn\nFROM base\nENV A=gr\xfcn', 'latin1');
    await assert.rejects(printedBy(latin1), /Dockerfile line 3 is not UTF-8/);
  });

  it('refuses an unsafe mount in the Dockerfile or in a trigger of its base image', async () => {
    const mount = 'FROM base\nRUN --mount=target=/in true';
    await assert.rejects(printedBy(mount), /line 2: RUN --mount .* this node has 1\.28\.2/);
    await assert.rejects(printedBy('FROM triggers'), /ONBUILD trigger of triggers: RUN --mount/);
  });

  it('emits one create event for the image', async () => {
    const { builder: one, emitted } = builder();
    const { id } = await one.build(context({ Dockerfile: 'FROM scratch' }), OPTIONS, {
      progress() {},
    });
    assert.deepEqual(emitted, [`image create ${id}`]);
  });

  it('says that a Dockerfile is empty, or has only comments', async () => {
    await assert.rejects(printedBy(''), /the Dockerfile \(Dockerfile\) cannot be empty/);
    await assert.rejects(printedBy('\n# later\n'), /file with no instructions/);
  });

  it('reads no file of the host for a Dockerfile', async () => {
    const outside = join(dir, 'outside');
    await writeFile(outside, 'FROM secret');
    const link = { name: 'link', type: 'symlink', linkname: outside } as Header;
    for (const dockerfile of ['link', '../../../outside', outside, 'missing']) {
      const { builder: one } = builder();
      const build = one.build(context({}, [link]), { ...OPTIONS, dockerfile }, { progress() {} });
      await assert.rejects(build, /Dockerfile ".*" is missing from the build context/);
    }
  });

  it('fails with the reason of the program, or says that it is missing', async () => {
    const files = { Dockerfile: 'FROM scratch' };
    const options = { ...OPTIONS, target: 'fail' };
    const build = (name?: string) =>
      builder(name).builder.build(context(files), options, { progress() {} });
    await assert.rejects(build(), { exitCode: 3, message: 'exit status 3' });
    await assert.rejects(build('no-such-program'), {
      code: 'SWM_FAILED_PRECONDITION',
      hint: /apt-get install buildah/,
    });
  });

  it('ends with its client', async () => {
    const client = new AbortController();
    const files = { Dockerfile: 'FROM scratch' };
    const progress = ({ stream }: ProgressMessage) => {
      if (stream?.includes('waits')) client.abort(new Error('gone'));
    };
    const options = { ...OPTIONS, target: 'wait' };
    const init = { progress, signal: client.signal };
    await assert.rejects(builder().builder.build(context(files), options, init), /gone/);
    assert.deepEqual(await left(), []);
  });

  it('does not wait for the context of another', async () => {
    const { builder: one } = builder();
    const slow = pack();
    const init = { progress() {} };
    const first = one.build(slow as unknown as AsyncIterable<Buffer>, OPTIONS, init);
    await one.build(context({ Dockerfile: 'FROM scratch' }), OPTIONS, init);
    slow.entry({ name: 'Dockerfile' }, 'FROM scratch');
    slow.finalize();
    await first;
  });

  it('finds nothing of those that ended with their daemon', async () => {
    const state = join(dir, 'state');
    await mkdir(join(state, 'build-x/context'), { recursive: true });
    await mkdir(join(state, 'storage'));
    await builder().builder.start();
    assert.deepEqual(await left(), ['storage']);
  });
});

describe('a build with buildah', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab?.close());

  const build = async (files: Record<string, string>, options: Partial<BuildOptions> = {}) => {
    let text = '';
    const progress = ({ stream = '' }: ProgressMessage) => {
      text += stream;
    };
    const built = await lab.engine.builder
      .build(context(files), { ...OPTIONS, ...options }, { progress })
      .catch((error: Error) => {
        throw new Error(`${error.message}\n${text}`, { cause: error });
      });
    return { ...built, text };
  };

  it('makes an image of one that is only here, and remembers its steps', async () => {
    const { engine } = lab;
    const files = {
      Dockerfile: `ARG BASE=nothing
FROM \${BASE}
ARG WORD
COPY file /copied
RUN echo "$WORD" > /said && echo from-the-step with $(ulimit -n) files
HEALTHCHECK CMD true
CMD cat /said /copied`,
      file: 'of the context\n',
    };
    const limits = { Memory: 2 ** 26, Ulimits: [{ Name: 'nofile', Soft: 99, Hard: 99 }] };
    const args = { BASE: 'busybox', WORD: 'hello' };
    const options = { args, limits, tags: ['built:1', 'other'] };
    const first = await build(files, options);
    assert.match(first.text, /^from-the-step with 99 files$/m);
    assert.deepEqual(first.names, ['built:1', 'other:latest']);
    const image = await engine.images.inspect('other');
    assert.equal(image.id, first.id);
    assert.deepEqual(image.config.Healthcheck?.Test, ['CMD-SHELL', 'true']);

    const { id } = await engine.create({ Image: 'built:1' }, {});
    const exit = engine.wait(id, 'next-exit');
    await engine.startContainer(id);
    await exit;
    const logs = engine.logs(id, { stdout: true, stderr: true, follow: false });
    assert.equal(await logText(logs), 'hello\nof the context\n');

    const again = await build(files, options);
    assert.equal(again.id, first.id);
    assert.doesNotMatch(again.text, /^from-the-step/m);
  });

  it('leaves no mount points of its steps in the layers', async () => {
    const long = 'n'.repeat(120);
    const files = {
      Dockerfile: `FROM busybox\nRUN echo x >/etc/a${long}; echo y >/z\nCOPY empty /etc/hostname`,
      empty: '',
    };
    const { id } = await build(files);
    const names: string[] = [];
    const [base, ...added] = (await lab.engine.images.inspect(id)).layers;
    assert.deepEqual([base], (await lab.engine.images.inspect('busybox')).layers);
    for (const digest of added) {
      for await (const { entry } of tarEntries(lab.engine.runtime.content.stream(digest))) {
        if (entry.type === 'file') names.push(entry.path);
      }
    }
    assert.deepEqual(names, [`etc/a${long}`, 'z', 'etc/hostname']);
  });

  it('has /run in a later layer only if the step changes it', async () => {
    const steps = ['echo >/a', 'echo >/b', 'chmod 700 /run', 'echo >/run/c'];
    const { id } = await build({ Dockerfile: ['FROM busybox', ...steps].join('\nRUN ') });
    const listings: string[][] = [];
    for (const digest of (await lab.engine.images.inspect(id)).layers.slice(2)) {
      const names: string[] = [];
      for await (const { entry } of tarEntries(lab.engine.runtime.content.stream(digest))) {
        names.push(entry.path);
      }
      listings.push(names);
    }
    assert.deepEqual(listings, [['b'], ['run/'], ['run/', 'run/c']]);
  });

  it('does not see the files that only the builder needs', async () => {
    const files = {
      '.dockerignore': '*file\n.dockerignore\n',
      Dockerfile: 'FROM busybox\nCOPY . /all\nRUN ls -A /all; echo end',
      'left-in-by-the-client.file': '',
    };
    const { text } = await build(files);
    assert.match(text, /^left-in-by-the-client\.file\nend$/m);
  });

  it('repeats its steps where nothing is here of which to reuse them', async () => {
    const files = { Dockerfile: 'FROM busybox\nRUN echo once more' };
    const isRepeated = async (cacheFrom: string[]) =>
      /^once more$/m.test((await build(files, { cacheFrom, tags: ['reused'] })).text);
    assert.equal(await isRepeated([]), true);
    assert.equal(await isRepeated(['reused']), false);
    assert.equal(await isRepeated(['missing']), true);
  });

  it('has the capabilities and the network of a container', async () => {
    const { engine, netdriver } = lab;
    const dockerfile = 'FROM busybox\nRUN grep CapEff /proc/self/status; cat /etc/resolv.conf';
    const { text } = await build({ Dockerfile: dockerfile }, { network: '' });
    assert.match(text, /^CapEff:\s+00000000a80425fb$/m);
    assert.match(text, /^nameserver 127\.0\.0\.11$/m);
    assert.deepEqual([...netdriver.sandboxes.keys()], []);

    const { id } = await engine.create({ Image: 'busybox', Cmd: ['sleep', '99'] }, {});
    const joined = build({ Dockerfile: dockerfile }, { network: `container:${id}` });
    await assert.rejects(joined, /non running container/);
    await assert.rejects(build({ Dockerfile: dockerfile }, { network: 'x' }), /no network x/);
  });

  it('tells why a step failed, and leaves nothing but a cache that can be removed', async () => {
    const { engine } = lab;
    await assert.rejects(build({ Dockerfile: 'FROM busybox\nRUN exit 7' }), /exit status 7/);
    const { bytes, usedAt } = await engine.builder.cache();
    assert.ok(bytes > 0 && usedAt > 0);
    assert.ok((await engine.builder.prune()) > 0);
    assert.equal((await engine.builder.cache()).bytes, 0);
    assert.deepEqual(await readdir(join(lab.dir, 'state/build')), []);
  });
});
