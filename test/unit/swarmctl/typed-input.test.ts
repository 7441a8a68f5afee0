import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { ServiceSpec } from '../../../common/api/docker/objects.ts';
import { FakeEngine } from './fake-engine.ts';
import { run } from './run.ts';
import { created, service, spec } from './service-fixture.ts';

const dir = mkdtempSync(join(tmpdir(), 'typed-'));
let engine: FakeEngine;

before(async () => {
  engine = await FakeEngine.start();
});
after(async () => {
  await engine.stop();
  rmSync(dir, { recursive: true });
});

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(dir, name), content);
  return join(dir, name);
}

async function create(...options: string[]) {
  engine.serve({ 'POST /services/create': created });
  const result = await run(engine, [
    'service',
    'create',
    '-d',
    '--no-resolve-image',
    ...options,
    'a',
  ]);
  const sent =
    result.code === 0 ? (engine.sent('POST /services/create') as ServiceSpec) : undefined;
  return { ...result, container: sent?.TaskTemplate.ContainerSpec };
}

async function update(before: object, ...options: string[]) {
  const route = `POST /services/${service.ID}/update`;
  engine.serve({
    'GET /services/web': { json: { ...service, Spec: { ...spec, ...before } } },
    [route]: { json: {} },
  });
  const { stderr } = await run(engine, ['service', 'update', 'web', '--detach=True', ...options]);
  return { stderr, sent: engine.sent(route) as ServiceSpec };
}

describe('booleans', () => {
  test('a mount is read-only by every spelling of true, and an unknown word is refused', async () => {
    const mount = (word: string) => create('--mount', `type=bind,src=/tmp,dst=/x,readonly${word}`);
    for (const word of ['', '=True', '=TRUE', '=t', '=1']) {
      assert.equal((await mount(word)).container?.Mounts?.[0]?.['ReadOnly'], true, word);
    }
    assert.equal((await mount('=F')).container?.Mounts?.[0]?.['ReadOnly'], false);
    const { code, stderr } = await mount('=ture');
    assert.equal(code, 125);
    assert.match(stderr, /invalid value for readonly: "ture"/);
  });

  test('--flag=false switches a setting of a service off', async () => {
    const TaskTemplate = { ContainerSpec: { Image: 'a', ReadOnly: true, Init: true, TTY: true } };
    const { sent } = await update({ TaskTemplate }, '--read-only=false', '--init=0', '-t=False');
    const { ReadOnly, Init, TTY } = sent.TaskTemplate.ContainerSpec ?? {};
    assert.deepEqual([ReadOnly, Init, TTY], [false, false, false]);
  });

  test('the last value counts, and the value of another option is left alone', async () => {
    const { container } = await create('--init=false', '--init', '-u', '--init=false');
    assert.deepEqual([container?.Init, container?.User], [true, '--init=false']);
    assert.equal((await create('--init=maybe')).code, 125);
  });
});

test('a misspelt field or mode of a secret is refused', async () => {
  assert.match((await create('--secret', 'src=s,taget=x')).stderr, /unknown field taget/);
  assert.match((await create('--secret', 'src=s,mode=0480')).stderr, /"0480" is not octal/);
});

describe('env files', () => {
  test('UTF-16 with a BOM and CRLF, as PowerShell writes it', async () => {
    const path = file('utf16', Buffer.from('\uFEFFPW=grün\r\n  B=2\r\n', 'utf16le'));
    assert.deepEqual((await create('--env-file', path)).container?.Env, ['PW=grün', 'B=2']);
  });

  const FAULTS: [line: string, cause: RegExp][] = [
    ['PW=canaryü', /is not UTF-8/],
    ['export PW=canary', /starts with "export"/],
    ['PW = canary', /has whitespace in the name/],
    ['PW: canary', /has no "="/],
    ['=canary', /has no name/],
  ];
  for (const [line, cause] of FAULTS) {
    test(`${line} is refused with file, line and cause, but not the value`, async () => {
      const path = file('env', Buffer.from(`A=1\n${line}\n`, 'latin1'));
      for (const command of [['create'], ['service', 'create']]) {
        const { code, stderr } = await run(engine, [...command, '--env-file', path, 'a']);
        assert.equal(code, 125);
        assert.ok(stderr.includes(`${path}: line 2 `), stderr);
        assert.match(stderr, cause);
        assert.doesNotMatch(stderr, /canary/);
      }
    });
  }

  test('quotes stay in the value as in Docker, with a warning', async () => {
    const { container, stderr } = await create('--env-file', file('quoted', 'A="canary"\n'));
    assert.deepEqual(container?.Env, ['A="canary"']);
    assert.match(stderr, /^WARNING: .*line 1: the quotes are part of the value\n$/);
    assert.match((await create('--env-file', file('noted', 'A=1 # b\n'))).stderr, /not a comment/);
  });
});

describe('service update removes what was named', () => {
  const port = { Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' };
  const bound = { ...port, HostAddresses: ['10.0.0.1', 'eth1'] };
  const host = { ...port, PublishedPort: 9090, PublishMode: 'host' };
  const unpublish = async (text: string) => {
    const { sent, stderr } = await update(
      { EndpointSpec: { Ports: [bound, host] } },
      '--publish-rm',
      text,
    );
    return { ports: sent.EndpointSpec?.Ports, stderr };
  };

  test('--publish-rm by mode, address and interface', async () => {
    assert.deepEqual((await unpublish('80')).ports, []);
    assert.deepEqual((await unpublish('target=80,mode=host')).ports, [bound]);
    assert.deepEqual((await unpublish('target=80,mode=ingress')).ports, [host]);
    const rest = (address: string) => [{ ...port, HostAddresses: [address] }, host];
    assert.deepEqual((await unpublish('10.0.0.1:8080:80')).ports, rest('eth1'));
    assert.deepEqual((await unpublish('target=80,iface=eth1')).ports, rest('10.0.0.1'));
    assert.deepEqual((await unpublish('target=80,iface=eth1,ip=10.0.0.1')).ports, [host]);
  });

  test('a removal that matches nothing is reported', async () => {
    const { ports, stderr } = await unpublish('target=80,ip=10.0.0.2');
    assert.deepEqual(ports, [bound, host]);
    assert.match(stderr, /matches nothing .* another port, address/);
    assert.match((await unpublish('8080')).stderr, /name the target port/);
    const typo = await update({}, '--env-rm', 'A', '--env-rm', 'C=canary');
    assert.equal(typo.stderr, '--env-rm C=… matches nothing in the service\n');
  });

  test('a constraint regardless of spaces, and a host by its name', async () => {
    const TaskTemplate = {
      ContainerSpec: { Image: 'a', Hosts: ['10.0.0.1 db cache', '10.0.0.2 db'] },
      Placement: { Constraints: ['node.role == manager'] },
    };
    const options = ['--constraint-rm', 'node.role==manager', '--host-rm', 'db'];
    const { sent, stderr } = await update({ TaskTemplate }, ...options);
    assert.deepEqual(sent.TaskTemplate.Placement?.Constraints, []);
    assert.deepEqual([sent.TaskTemplate.ContainerSpec?.Hosts, stderr], [['10.0.0.1 cache'], '']);
  });
});

test("an empty or broken config.json of Docker's does not stop a command", async () => {
  const warningFor = async (content: string) => {
    file('config.json', content);
    const { code, stderr } = await run(undefined, ['ps', '--help'], {
      env: { DOCKER_CONFIG: dir },
    });
    assert.equal(code, 0);
    return stderr;
  };
  assert.equal(await warningFor(''), '');
  assert.equal(await warningFor('\uFEFF{}\r\n'), '');
  assert.match(await warningFor('null'), /^WARNING: .* does not contain a JSON object/);
  const broken = await warningFor('{\n"auths": {"a": {"auth": canary}}}');
  assert.match(broken, /^WARNING: .*config.json is not valid JSON: line 2: /);
  assert.doesNotMatch(broken, /canary/);
});
