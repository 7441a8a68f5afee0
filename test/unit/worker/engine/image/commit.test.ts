import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { committedConfig } from '../../../../../worker/engine/image/commit.ts';
import { eventually, Lab, logText, skipReason } from '../harness.ts';

describe('the configuration of a committed image', () => {
  const container = {
    Image: 'x',
    Hostname: 'box',
    Cmd: ['serve'],
    Entrypoint: ['/run'],
    Env: ['A=1', 'B=2'],
    Labels: { a: '1' },
    ExposedPorts: { '80/tcp': {} },
    WorkingDir: '/srv',
  };

  it('is the container’s, without what only a container has', () => {
    const { Hostname: _, Image: __, ...rest } = container;
    assert.deepEqual(committedConfig(container, undefined, []), { ...rest, User: '', Volumes: {} });
  });

  // The expected values are those of Docker 26.1.
  it('expands the variables of the container and of earlier changes', () => {
    const base = { Image: 'x', Cmd: ['x'], WorkingDir: '/srv', Env: ['A=1', 'S=a b', 'PATH=/bin'] };
    const commit = (...changes: string[]) => committedConfig(base, undefined, changes);
    const added = (...changes: string[]) => commit(...changes).Env?.slice(3);
    assert.deepEqual(commit('ENV PATH=/x:$PATH').Env, ['A=1', 'S=a b', 'PATH=/x:/bin']);
    assert.deepEqual(added('ENV A=2 B=$A', 'ENV C=$A\nENV D=$C'), ['B=1', 'C=2', 'D=2']);
    assert.deepEqual(added(`ENV Q='$A' R="$A\\"x" T=\\$A U=\${N:-d} V=\${A:+y} W="it's" X=a\\ b`), [
      'Q=$A',
      'R=1"x',
      'T=$A',
      'U=d',
      'V=y',
      "W=it's",
      'X=a b',
    ]);
    assert.deepEqual(added(`ENV Z=\${S%b} Y=\${S/a/c}`, 'ENV K $A  "b  c"'), [
      'Z=a ',
      'Y=c b',
      'K=1  b  c',
    ]);
    const {
      Env: _,
      Entrypoint: __,
      ...rest
    } = commit(
      'LABEL l$A=$S "k k"=v',
      'EXPOSE 8$A 53/UDP 8080:80',
      'VOLUME /v$A $S',
      'USER u$A',
      'WORKDIR d$A',
      'STOPSIGNAL $A',
      'CMD echo $A',
    );
    assert.deepEqual(rest, {
      Labels: { l1: 'a b', 'k k': 'v' },
      ExposedPorts: { '81/tcp': {}, '53/udp': {}, '80/tcp': {} },
      Volumes: { '/v1': {}, 'a b': {} },
      User: 'u1',
      WorkingDir: '/srv/d1',
      StopSignal: '1',
      Cmd: ['/bin/sh', '-c', 'echo $A'],
    });
    assert.ok(committedConfig(base, {}, ['ENV PATH=/x:$PATH']).Env?.includes('PATH=/x:/bin'));
  });

  it('has what was given instead, and the changes on top', () => {
    const config = committedConfig(container, { Env: ['A=3'], Labels: { b: '2' } }, [
      'ENV B="4 5"',
      'EXPOSE 81',
      'ENTRYPOINT ["/other"]',
      'HEALTHCHECK --interval=1m30s --retries=2 CMD test -e /ok',
      'ONBUILD RUN make',
    ]);
    assert.deepEqual(config.Env, ['A=3', 'B=4 5']);
    assert.deepEqual(config.Labels, { a: '1', b: '2' });
    assert.deepEqual(Object.keys(config.ExposedPorts ?? {}), ['80/tcp', '81/tcp']);
    assert.deepEqual([config.Entrypoint, config.Cmd], [['/other'], []]);
    assert.deepEqual(config.OnBuild, ['RUN make']);
    assert.equal(config.Healthcheck?.Interval, 90e9);
    assert.equal(config.Healthcheck?.Retries, 2);
    assert.deepEqual(config.Healthcheck?.Test, ['CMD-SHELL', 'test -e /ok']);
  });

  it('is refused when a change cannot be read', () => {
    for (const change of [
      'RUN make',
      'HEALTHCHECK --every=1s CMD x',
      ...['ENV A="x', 'ENV A', 'ENV A=1 B', 'ENV =x', `ENV A=\${N:?need}`],
      ...['EXPOSE x', 'STOPSIGNAL NOPE', 'VOLUME $N'],
      'HEALTHCHECK --timeout=1 CMD x',
    ]) {
      const commit = () => committedConfig(container, undefined, [change]);
      assert.throws(commit, { code: 'SWM_INVALID_ARGUMENT' });
    }
  });
});

describe('committing a container', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab?.close());

  const output = async (image: string, command: string) => {
    const { engine } = lab;
    const { id } = await engine.create({ Image: image, Cmd: ['sh', '-c', command] }, {});
    const exit = engine.wait(id, 'next-exit');
    await engine.startContainer(id);
    await exit;
    return logText(engine.logs(id, { stdout: true, stderr: true, follow: false }));
  };

  it('keeps what was added, changed and removed, and the program that runs', async () => {
    const { engine, events } = lab;
    const change =
      'rm -r /data && mkdir /data && echo new > /data/new; rm /etc/group; echo + >> /etc/passwd';
    const command = `${change}; mkdir /made; echo done; sleep 1000`;
    const { id } = await engine.create({ Image: 'busybox', Cmd: ['sh', '-c', command] }, {});
    await engine.startContainer(id);
    const logs = () => logText(engine.logs(id, { stdout: true, stderr: true, follow: false }));
    await eventually(async () => (await logs()) === 'done\n');

    const image = await engine.images.commit(id, {
      repo: 'mine',
      tag: 'v1',
      comment: 'by hand',
      author: 'me',
      pause: true,
      changes: ['CMD ["true"]'],
    });
    assert.equal(engine.get(id).state.status, 'running');
    const actions = events.filter((event) => event.id === id).map(({ action }) => action);
    assert.deepEqual(actions.slice(-3), ['pause', 'unpause', 'commit']);

    const detail = await engine.images.inspect('mine:v1');
    assert.deepEqual([detail.id, detail.author, detail.config.Cmd], [image, 'me', ['true']]);
    assert.deepEqual(detail.config.Env, ['FROM_IMAGE=yes']);
    assert.equal(detail.history.at(-1)?.comment, 'by hand');
    assert.equal(detail.layers.length, 2);
    const text = await output('mine:v1', 'ls -d /data/* /made /etc/group; wc -l < /etc/passwd');
    assert.match(text, /^\/data\/new$/m);
    assert.match(text, /^\/made$/m);
    assert.doesNotMatch(text, /seed|^\/etc\/group$/m);
    assert.match(text, /^3$/m);

    // One that does not run, and an image made of an image that was made like that.
    const second = await engine.create({ Image: 'mine:v1', Cmd: ['touch', '/second'] }, {});
    const exit = engine.wait(second.id, 'next-exit');
    await engine.startContainer(second.id);
    await exit;
    const unnamed = await engine.images.commit(second.id, { pause: true });
    assert.deepEqual((await engine.images.inspect(unnamed)).repoTags, []);
    assert.match(await output(unnamed, 'ls -d /second /made'), /^\/made\n\/second$/m);
  });

  it('needs no container that goes on until it is paused', async () => {
    const { engine } = lab;
    const { id } = await engine.create({ Image: 'busybox', Cmd: ['true'] }, {});
    await engine.startContainer(id);
    await engine.images.commit(id, { pause: true });
  });

  it("passes none of an image's reserved labels to a task", async () => {
    const { engine } = lab;
    const reserved = ['swarm.stack.pre-start', 'com.docker.swarm.x', 'com.docker.stack.namespace'];
    const Labels = Object.fromEntries([...reserved, 'free'].map((key) => [key, 'x']));
    const source = await engine.create({ Image: 'busybox', Labels }, {});
    const Image = await engine.images.commit(source.id, { pause: false });
    const task = { taskId: 'task', endpoints: [], files: [] };
    const { id } = await engine.create({ Image }, { task });
    const inherited = Object.keys(engine.get(id).config.Labels ?? {});
    assert.deepEqual(
      inherited.filter((key) => key in Labels),
      ['free'],
    );
  });
});
