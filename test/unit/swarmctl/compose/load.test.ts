import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { renderProject } from '../../../../swarmctl/compose/load/render.ts';
import { loadFiles } from './memory-host.ts';
import { ownCases } from './oracle/cases.ts';

const load = (text: string | Buffer) => loadFiles({ 'compose.yaml': text });
const web = (...lines: string[]) =>
  `services:\n  web:\n    image: web\n${lines.map((line) => `    ${line}\n`).join('')}`;
const times = (count: number, line: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => line(i)).join('\n');

describe('errors in Compose files', () => {
  const cases: [string, RegExp][] = [
    [web('enviroment: {}'), /^compose.yaml:4:5: unknown key .* did you mean "environment"\?$/],
    [web('replicas: 2'), /:4:5: .* did you mean "deploy.replicas"/],
    [web('log_driver: local'), /did you mean "logging.driver"/],
    [web('deploy:', '  update_config: {order: start-frist}'), /:5:23: .*mean "start-first"/],
    [web('ports:', '  - 80', '  - 80:x'), /:6:9: services.web.ports\[1\]: invalid port/],
    [web('depends_on: [wbe]'), /:4:18: .*undefined service "wbe"; did you mean "web"/],
    [web('user: [a'), /^compose.yaml:\d+:\d+: invalid YAML/],
    [web('user:\u00A0me', 'init: true'), /:4:5: .*no-break space/],
    [web('user: *me'), /:4:11: alias \*me has no anchor/],
    ['', /^compose.yaml: the file is empty$/],
    ['include: [https://example.com/a.yaml]', /:1:11: .*remote files are not supported/],
  ];
  for (const [text, message] of cases) {
    it(`says ${message.source}`, () => assert.throws(() => load(text), { message }));
  }

  it('names the file that has the mistake', () => {
    const files = { 'compose.yaml': web('extends: {file: lib/a.yml, service: a}') };
    const base = 'services:\n  a:\n    init: perhaps';
    assert.throws(() => loadFiles({ ...files, 'lib/a.yml': base }), {
      message: /^lib\/a.yml:3:5: /,
    });
  });

  it('never quotes a value that may be a secret', () => {
    const loads = [
      () => load(web('user: canary${')),
      () => load(web('environment: canary')),
      () => loadFiles({ 'compose.yaml': web(), '.env': 'A="canary' }),
      () => loadFiles({ 'compose.yaml': web(), '.env': 'A=1\ncanary/+' }),
    ];
    for (const one of loads)
      assert.throws(one, ({ message }: Error) => !message.includes('canary'));
  });
});

describe('limits of Compose projects', () => {
  const aliases = (count: number, value: (alias: string) => string) =>
    `x-0: &a0 a\n${times(count, (i) => `x-${i + 1}: &a${i + 1} ${value(`*a${i}`)}`)}`;
  const refused: Record<string, [Record<string, string>, RegExp]> = {
    'aliases that multiply': [
      { 'compose.yaml': aliases(30, (alias) => `[${alias}, ${alias}]`) },
      /values of a Compose project/,
    ],
    'aliases that nest': [{ 'compose.yaml': aliases(100, (alias) => `[${alias}]`) }, /nesting/],
    'an alias inside its anchor': [{ 'compose.yaml': 'x-a: &a [*a]' }, /inside its own anchor/],
    'deep YAML': [{ 'compose.yaml': `x-a: ${'['.repeat(100_000)}` }, /nesting/],
    'deep interpolation': [
      { 'compose.yaml': `x-a: ${'${A:-'.repeat(1_000)}${'}'.repeat(1_000)}` },
      /nesting/,
    ],
    'variables that multiply': [
      { 'compose.yaml': web(), '.env': `A=a\n${times(40, () => 'A=$A$A')}` },
      /text of a Compose project/,
    ],
    'a long chain of extends': [
      { 'compose.yaml': `services:\n${times(100, (i) => `  s${i}: {extends: s${i + 1}}`)}` },
      /chain of/,
    ],
    'includes that multiply': [
      Object.fromEntries([
        ['compose.yaml', 'include: [f0]'],
        ['f30', web()],
        ...Array.from({ length: 30 }, (_, i) => [`f${i}`, `include: [f${i + 1}, f${i + 1}]`]),
      ]),
      /documents that a project loads/,
    ],
  };
  for (const [name, [files, message]] of Object.entries(refused)) {
    it(`refuses ${name}`, () => assert.throws(() => loadFiles(files), { message }));
  }

  it('loads a dependency chain of 500 services', () => {
    const chain = times(499, (i) => `  s${i}: {image: a, depends_on: [s${i + 1}]}`);
    const { project } = load(`services:\n${chain}\n  s499: {image: a}`);
    assert.equal(Object.keys(project.services).length, 500);
  });
});

describe('a loaded project', () => {
  it('is the same from files with a BOM, CRLF or UTF-16', () => {
    const files = {
      'compose.yaml': web('user: $NAME', 'hostname: |', '  é'),
      '.env': 'NAME=zoë\n',
    };
    const encodings = [
      (text: string) => `\uFEFF${text.replaceAll('\n', '\r\n')}`,
      (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le'),
      (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
    ];
    for (const encode of encodings) {
      const encoded = Object.entries(files).map(([name, text]) => [name, encode(text)]);
      assert.deepEqual(loadFiles(Object.fromEntries(encoded)).project, loadFiles(files).project);
    }
  });

  it('locates a value in the file that set it, or else its nearest ancestor', () => {
    const override = 'services:\n  web:\n    ports:\n      - 81';
    const { locate } = loadFiles({
      'compose.yaml': web('ports: [80]'),
      'compose.override.yml': override,
    });
    assert.equal(locate(['services', 'web', 'ports', 0, 'target']), 'compose.yaml:4:13');
    assert.equal(locate(['services', 'web', 'ports', 1]), 'compose.override.yml:4:9');
    assert.equal(locate(['services', 'web', 'deploy', 'mode']), 'compose.yaml:2:3');
  });

  it('warns once about each surprise', () => {
    const { warnings } = load(web('user: $A$A', 'command: a && b', 'environment: {V: 1.10}'));
    assert.equal(warnings.length, 3);
    assert.match(
      warnings.join('\n'),
      /:4:5: variable A .*\n.*:5:5: .*ends at "&".*\n.*:6:19: .*quote it/,
    );
  });

  it('marks the bind mounts that are relative', () => {
    const { volumes } = load(web('volumes: [./a:/a, ~/b:/b, /app/c:/c]')).project.services.web!;
    assert.deepEqual(
      volumes?.map(({ relative }) => relative),
      [true, true, undefined],
    );
  });

  it("takes an included secret from the included project's variables", () => {
    const { resourceVariable, environment } = loadFiles({
      'compose.yaml': 'include: [db/compose.yaml]',
      'db/compose.yaml': `${web('secrets: [key]')}secrets: {key: {environment: KEY}}`,
      'db/.env': 'KEY=inner',
    });
    assert.deepEqual([resourceVariable('secrets', 'key'), environment.KEY], ['inner', undefined]);
  });

  it('warns when it changes the name in the file', () => {
    assert.match(load('name: My Shop').warnings.join(), /:1:1: the project is named "myshop"/);
  });

  it("takes a stack's name as it is", () => {
    const { project } = loadFiles({ 'compose.yaml': web() }, { stackName: 'MyApp' });
    assert.equal(project.networks?.default?.name, 'MyApp_default');
  });

  it('keeps the secret driver of a stack file, which Compose refuses', () => {
    const { project } = load(`${web('secrets: [key]')}secrets: {key: {driver: vault}}`);
    assert.equal(project.secrets?.key?.driver, 'vault');
  });

  it('prints YAML that loads to the same model', () => {
    for (const { name, files, options } of ownCases()) {
      // As in Compose, an optional dependency on a disabled service is printed, and does not load.
      if (name.startsWith('refuses') || name === 'no profile') continue;
      const { project } = loadFiles(files, options);
      const printed = { ...files, 'printed.yaml': renderProject(project, 'yaml') };
      const again = loadFiles(printed, { files: ['printed.yaml'], profiles: ['*'] }).project;
      assert.equal(renderProject(again, 'json'), renderProject(project, 'json'), name);
    }
  });
});
