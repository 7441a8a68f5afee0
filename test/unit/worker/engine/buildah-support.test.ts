import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseDockerfile } from '../../../../common/docker/dockerfile/parser.ts';
import { ToolVersion } from '../../../../common/formats/tool-version.ts';
import {
  cachesCorrectly,
  checkDockerfile,
} from '../../../../worker/engine/build/buildah/support.ts';

const buildah = (version: string) =>
  new ToolVersion(`buildah version ${version} (image-spec 1.1.0)`);

function check(version: string, step: string, target = ''): void {
  const text = `FROM base AS first\nFROM base\n${step}\n`;
  checkDockerfile(buildah(version), parseDockerfile(text), { text, target, args: {} });
}

describe('what a version of buildah may build', () => {
  it('refuses bind and cache mounts on versions with a published escape', () => {
    const steps = [
      'RUN --mount=type=bind,target=/in true',
      'RUN --mount=target=/in true',
      'run --mount=type=cache,target=/cache true',
      'RUN --mount=type=tmpfs,target=/a \\\n --mount="type=bind,target=/b" true',
      'RUN --mount=type=tmpfs,type=bind,target=/a true',
      'RUN --mount=type=$KIND,target=/a true',
      'RUN --$FLAG true',
      'ONBUILD RUN --mount=target=/in true',
    ];
    for (const step of steps) {
      for (const version of ['1.28.2', '1.33.11', '1.34.3', '1.36.0', '1.37.5', '1.38.0']) {
        assert.throws(() => check(version, step), {
          code: 'SWM_FAILED_PRECONDITION',
          message: new RegExp(`line 3: .*CVE-2024-1753.* 1.38.1 or later, .* has ${version}`),
        });
      }
      for (const version of ['1.33.12', '1.35.5', '1.37.6', '1.38.1', '2.0.0'])
        check(version, step);
    }
  });

  it('refuses a mount that an older parser may find in a heredoc', () => {
    const step = 'RUN cat << EOF\nRUN --mount=target=/in true\nEOF';
    assert.throws(() => check('1.33.7', step), /RUN --mount of type bind or cache/);
  });

  it('allows other mounts, and ignores comments and stages after the target', () => {
    check('1.28.2', 'RUN --mount=type=tmpfs,target=/a --mount=id=b,type=secret true');
    check('1.28.2', '# RUN --mount=target=/in true');
    check('1.28.2', 'RUN --mount=target=/in true', 'first');
  });

  it('refuses ADD of a Git repository on versions with a published escape', () => {
    const step = 'ARG REPO=https://example.com/a.git\nADD $REPO#main /src';
    assert.throws(() => check('1.43.0', step), /line 4: .*CVE-2026-44517.* 1\.43\.2 or later/);
    check('1.43.2', step);
    check('1.43.0', 'ADD https://example.com/a.tar.gz /src');
  });

  it('names the version that a feature needs', () => {
    for (const [step, needed] of [
      ['RUN --network=none true', '1.30'],
      ['RUN <<EOF\ntrue\nEOF', '1.33'],
      ['ADD --checksum=sha256:00 https://example.com/a /a', '1.33'],
      ['HEALTHCHECK --start-interval=1s CMD true', '1.37'],
      ['COPY --exclude=*.md . /a', '1.38'],
      ['ADD https://example.com/a.git /a', '1.38'],
      ['COPY --parents a/b /', '1.40'],
      ['COPY --chown=1 --link a /a', '1.41'],
    ] as const) {
      const message = new RegExp(`line 3: .* needs buildah ${needed} or later, .* has 1.28.2`);
      assert.throws(() => check('1.28.2', step), message);
      check(`${needed}.0`, step);
    }
  });

  it('does not trust the cache with heredocs before 1.35', () => {
    const dockerfile = parseDockerfile('FROM base\nRUN <<EOF\ntrue\nEOF');
    const trusted = ['1.33.7', '1.35.0'].map((one) => cachesCorrectly(buildah(one), dockerfile));
    assert.deepEqual(trusted, [false, true]);
  });
});
