import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { Readable } from 'node:stream';
import { describe, it } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { applyChanges } from '../../../../worker/runtime/image/archive/changes.ts';
import { parseChallenge } from '../../../../worker/runtime/image/registry/auth.ts';
import { decompressed, formatOf } from '../../../../worker/runtime/image/store/compression.ts';
import { parseImageConfig } from '../../../../worker/runtime/image/store/documents.ts';
import { chainIds } from '../../../../worker/runtime/image/store/unpack.ts';
import {
  LayerProgress,
  progressBar,
} from '../../../../worker/runtime/image/transfer/layer-progress.ts';
import { SharedWork } from '../../../../worker/runtime/image/transfer/shared-work.ts';

describe('the config of an image', () => {
  const blob = { mediaType: '', digest: 'sha256:a', size: 1 };
  const manifest = { schemaVersion: 2, config: blob, layers: [blob] } as const;
  const rootfs = { type: 'layers', diff_ids: ['sha256:b'] };
  const read = (more: object) =>
    parseImageConfig(Buffer.from(JSON.stringify({ rootfs, ...more })), manifest);

  it('may leave out whatever is not its layers', () => {
    const config = { Env: null, Labels: { a: 'b' }, Healthcheck: { Test: ['NONE'], Interval: 5 } };
    const created = '2026-01-02T03:04:05.123456789Z';
    assert.deepEqual(read({ created, config }), { rootfs, created, config });
    assert.deepEqual(read({ config: null }), { rootfs, config: null });
  });

  it('has an empty list of layers where a builder wrote null', () => {
    const data = Buffer.from(JSON.stringify({ rootfs: { type: 'layers', diff_ids: null } }));
    assert.deepEqual(parseImageConfig(data, { ...manifest, layers: [] }).rootfs.diff_ids, []);
  });

  it('has as many layers as the manifest, and nothing of another type', () => {
    const refused: [object, RegExp][] = [
      [
        { rootfs: { diff_ids: ['sha256:b', 'sha256:c'] } },
        /layer count does not match the manifest's \(1\)/,
      ],
      [{ rootfs: undefined }, /layer count does not match/],
      [{ created: 'some day' }, /created must be a time/],
      [{ history: {} }, /history must be a list/],
      [{ config: { Labels: { a: 1 } } }, /Labels must be an object with string values/],
      [{ config: { Env: 'A=b' } }, /Env must be a list/],
      [{ config: { Healthcheck: { Interval: -1 } } }, /Interval must be a non-negative integer/],
    ];
    for (const [more, message] of refused) {
      assert.throws(() => read(more), { code: 'SWM_INVALID_ARGUMENT', message });
    }
  });
});

describe('the instructions of import --change', () => {
  it('become the configuration of the image', () => {
    const config = applyChanges([
      'CMD ["a", "b"]',
      'ENTRYPOINT echo x',
      'ENV A=1 B="two words"',
      'ENV C three words',
      'EXPOSE 80 53/udp',
      'LABEL k=v',
      'USER app:app',
      'VOLUME ["/a", "/b"]',
      'workdir /srv',
      'STOPSIGNAL SIGQUIT',
    ]);
    assert.deepEqual(config, {
      Cmd: ['a', 'b'],
      Entrypoint: ['/bin/sh', '-c', 'echo x'],
      Env: ['A=1', 'B=two words', 'C=three words'],
      ExposedPorts: { '80/tcp': {}, '53/udp': {} },
      Labels: { k: 'v' },
      User: 'app:app',
      Volumes: { '/a': {}, '/b': {} },
      WorkingDir: '/srv',
      StopSignal: 'SIGQUIT',
    });
  });

  it('are refused when nobody knows them', () => {
    assert.throws(() => applyChanges(['COPY a b']), /COPY is not a valid change command/);
  });
});

describe('progress', () => {
  it('is drawn as Docker draws it', () => {
    assert.equal(progressBar(0, 100), `[>${' '.repeat(49)}]      0B/100B`);
    assert.equal(progressBar(50, 100), `[${'='.repeat(25)}>${' '.repeat(24)}]     50B/100B`);
    assert.equal(progressBar(100, 100), `[${'='.repeat(50)}]    100B/100B`);
    assert.match(progressBar(0, 2_043_904), /\/2\.044MB$/);
  });

  it('is told ten times a second at most', () => {
    let now = 0;
    const told: unknown[] = [];
    const layer = new LayerProgress(
      { progress: (message) => told.push(message), now: () => now },
      { digest: `sha256:${'c'.repeat(64)}`, total: 1000 },
    );
    for (; now < 1000; now += 10) layer.moved('Downloading', now);
    assert.equal(told.length, 10);
    assert.deepEqual(told[1], {
      id: 'cccccccccccc',
      status: 'Downloading',
      progressDetail: { current: 100, total: 1000 },
      progress: progressBar(100, 1000),
    });
  });
});

async function textBehind(pieces: readonly Uint8Array[]): Promise<string> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of await decompressed(Readable.from(pieces))) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}

describe('compression', () => {
  it('is known by its first bytes', () => {
    assert.equal(formatOf(gzipSync('x')), 'gzip');
    assert.equal(formatOf(Buffer.of(0x28, 0xb5, 0x2f, 0xfd)), 'zstd');
    assert.equal(formatOf(Buffer.from('any text')), 'tar');
    assert.equal(formatOf(Buffer.alloc(0)), 'tar');
  });

  it('is taken off, whatever the pieces in which it comes', async () => {
    const whole = gzipSync('what was packed');
    assert.equal(await textBehind(Array.from(whole, (byte) => Buffer.of(byte))), 'what was packed');
  });

  for (const program of ['bzip2', 'xz', 'zstd']) {
    it(`of ${program} is taken off by it`, async () => {
      const stdout = execFileSync(program, ['-c'], { input: 'what was packed' });
      assert.equal(await textBehind([stdout]), 'what was packed');
      const cut = textBehind([stdout.subarray(0, -9)]);
      await assert.rejects(cut, { code: 'SWM_INVALID_ARGUMENT', message: /is damaged: / });
    });
  }
});

describe('a registry’s challenge', () => {
  it('is read', () => {
    assert.deepEqual(
      parseChallenge('Bearer realm="https://a/token",service="reg",scope="repository:x:pull"'),
      {
        scheme: 'bearer',
        parameters: { realm: 'https://a/token', service: 'reg', scope: 'repository:x:pull' },
      },
    );
    assert.deepEqual(parseChallenge('Basic realm=plain'), {
      scheme: 'basic',
      parameters: { realm: 'plain' },
    });
    assert.equal(parseChallenge('Negotiate'), undefined);
    assert.equal(parseChallenge(''), undefined);
  });
});

describe('chain ids', () => {
  it('follow the OCI specification', () => {
    assert.deepEqual(chainIds([]), []);
    assert.deepEqual(chainIds(['sha256:a']), ['sha256:a']);
    assert.deepEqual(chainIds(['sha256:a', 'sha256:b']), [
      'sha256:a',
      'sha256:970a948bffa8de94d6e22d747ba8c95030e6e546909f98f54e99a13005e173a8',
    ]);
  });
});

describe('shared work', () => {
  it('is done once, and told to all', async () => {
    const shared = new SharedWork<string, number>({ replayed: (message) => message !== 'detail' });
    let runs = 0;
    let finish = (_: number) => {};
    const work = (tell: (message: string) => void) => {
      runs++;
      tell('begin');
      tell('detail');
      return new Promise<number>((resolve) => {
        finish = resolve;
      });
    };
    const first: string[] = [];
    const late: string[] = [];
    const one = shared.join('key', work, { listener: (message) => first.push(message) });
    await Promise.resolve();
    const two = shared.join('key', work, { listener: (message) => late.push(message) });
    finish(42);
    assert.deepEqual(await Promise.all([one, two]), [42, 42]);
    assert.equal(runs, 1);
    assert.deepEqual(first, ['begin', 'detail']);
    assert.deepEqual(late, ['begin']);
    const again = shared.join('key', work, {});
    await Promise.resolve();
    finish(1);
    assert.equal(await again, 1);
    assert.equal(runs, 2);
  });

  it('ends early only when all have left', async () => {
    const shared = new SharedWork<string, void>({ replayed: () => true });
    let signal: AbortSignal | undefined;
    const work = (_tell: unknown, given: AbortSignal) => {
      signal = given;
      return new Promise<void>((_, reject) => {
        given.addEventListener('abort', () => reject(given.reason));
      });
    };
    const [a, b] = [new AbortController(), new AbortController()];
    const one = shared.join('key', work, { signal: a.signal });
    const two = shared.join('key', work, { signal: b.signal });
    await Promise.resolve();
    a.abort(new Error('gone'));
    await assert.rejects(one, /gone/);
    assert.equal(signal?.aborted, false);
    b.abort(new Error('gone too'));
    await assert.rejects(two, /gone too/);
    assert.equal(signal?.aborted, true);
  });
});

describe('a limit', () => {
  it('lets so many run and no more', async () => {
    const limit = new Semaphore(2);
    let running = 0;
    let most = 0;
    const order: number[] = [];
    await Promise.all(
      [0, 1, 2, 3, 4].map((index) =>
        limit.run(async () => {
          most = Math.max(most, ++running);
          await Promise.resolve();
          order.push(index);
          running--;
        }),
      ),
    );
    assert.equal(most, 2);
    assert.deepEqual(order, [0, 1, 2, 3, 4]);
  });
});
