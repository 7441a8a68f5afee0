import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { Command } from 'commander';
import { programs } from '../../../packaging/programs.ts';
import { escapeLine } from '../../../swarmctl/output/text-output.ts';
import { FakeEngine, type Reply } from './fake-engine.ts';
import { FakeTerminal, run } from './run.ts';
import { service, spec, task } from './service-fixture.ts';
import { node, routes as swarmRoutes } from './swarm-fixture.ts';

/** Harmless on a terminal: one each of C0, an escape sequence, DEL, C1 and a bidi override. */
const CANARY = 'canary\x01\r\x1b[0m\x7f\x80\u202c';
const ESCAPED = 'canary\\u0001';
const CONTROL = /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/u;

const web = {
  ...service,
  Spec: { ...spec, Name: CANARY, Labels: { a: CANARY } },
  UpdateStatus: { State: 'paused', Message: CANARY },
};
const Description = { Hostname: CANARY, Platform: {}, Resources: {}, Engine: {} };
const failed = task('t', 1, 'failed', { Err: CANARY });
const event = { Type: 'node', Action: 'update', time: 1, Actor: { ID: `${CANARY}\nforged` } };
const lines = (...messages: object[]) => ({
  body: messages.map((m) => `${JSON.stringify(m)}\n`).join(''),
});
const progress = lines(
  { id: 'a', status: CANARY, progressDetail: {} },
  { id: 'a', status: CANARY, progressDetail: {}, progress: CANARY },
  { stream: `${CANARY}\n` },
  { error: CANARY },
);
const ROUTES = {
  ...swarmRoutes,
  'GET /nodes': { json: [node('n1', CANARY)] },
  'GET /nodes/n1': { json: node('n1', CANARY, { Description }) },
  'GET /services': { json: [web] },
  'GET /services/web': { json: web },
  [`GET /services/${web.ID}`]: { json: web },
  'GET /tasks': { json: [failed] },
  [`GET /tasks/${failed.ID}`]: { json: failed },
  'GET /events': lines(event),
  'POST /images/create': progress,
  'POST /images/host:5000/app/push': progress,
  'POST /containers/create': { status: 201, json: { Id: 'c', Warnings: [CANARY] } },
};

function leaves(command: Command): { path: string[]; operands: number }[] {
  return command.commands.flatMap((child) => {
    const operands = child.registeredArguments.filter(({ required }) => required).length;
    const below = child.commands.length > 0 ? leaves(child) : [{ path: [], operands }];
    return below.map((leaf) => ({ ...leaf, path: [child.name(), ...leaf.path] }));
  });
}

describe('control characters', () => {
  let engine: FakeEngine;
  let dir: string;
  before(async () => {
    engine = await FakeEngine.start();
    dir = mkdtempSync(join(tmpdir(), 'swarmctl-'));
  });
  after(async () => {
    await engine.stop();
    rmSync(dir, { recursive: true });
  });

  const shown = async (args: string[]) => {
    const { stdout, stderr } = await run(engine, args, { env: { DOCKER_CONFIG: dir } });
    assert.doesNotMatch(stdout + stderr, CONTROL, args.join(' '));
    return stdout + stderr;
  };

  it('in errors are escaped by every command', async () => {
    const refusal: Reply = { status: 400, json: { message: CANARY } };
    engine.serve(new Proxy({}, { get: () => refusal }));
    let reached = 0;
    for (const { path, operands } of leaves(programs['swarmctl'] as Command)) {
      // It carries bytes between two programs.
      if (path.includes('dial-stdio')) continue;
      const args = Array.from({ length: operands }, () => join(dir, 'x'));
      if ((await shown([...path, ...args])).includes(ESCAPED)) reached++;
    }
    assert.ok(reached > 80, `${reached} commands showed the daemon's error`);
    assert.ok((await shown(['ps', `--${CANARY}`])).includes(ESCAPED));
  });

  for (const line of [
    ...['node ls', 'node inspect --pretty n1', 'service ls', 'service ps --no-trunc web'],
    ...['service inspect --pretty web', 'service inspect web', 'service ls --format json'],
    ...['service ls --format {{.Name}}', 'events', 'events --format {{.Actor.ID}}'],
    ...['pull app', 'push host:5000/app', 'create app'],
  ]) {
    it(`are escaped by ${line}`, async () => {
      engine.serve(ROUTES);
      const text = await shown(line.split(' '));
      assert.ok(text.includes(ESCAPED), text);
    });
  }

  it('survive a round trip through JSON output', async () => {
    engine.serve(ROUTES);
    assert.equal(JSON.parse(await shown(['service', 'inspect', 'web']))[0].Spec.Name, CANARY);
  });

  it('cannot forge an event, or hide in redrawn progress', async () => {
    engine.serve(ROUTES);
    assert.equal((await shown(['events'])).trimEnd().split('\n').length, 1);
    const { stdout } = await run(engine, ['pull', 'app'], { terminal: new FakeTerminal() });
    assert.ok(stdout.includes('\x1b[2K') && !stdout.includes('\x01'), stdout);
  });

  it('pass in log lines, but not in their prefixes and details', async () => {
    const ids = `com.docker.swarm.node.id=n1,com.docker.swarm.service.id=${web.ID},com.docker.swarm.task.id=${failed.ID}`;
    const text = Buffer.from(`${ids},k=${encodeURIComponent(CANARY)} ${CANARY}\n`);
    const body = Buffer.concat([Buffer.of(1, 0, 0, 0, 0, 0, 0, text.length), text]);
    engine.serve({ ...ROUTES, [`GET /services/${web.ID}/logs`]: { body } });
    const { stdout } = await run(engine, ['service', 'logs', '--details', 'web']);
    assert.ok(stdout.endsWith(` ${CANARY}\n`), stdout);
    assert.doesNotMatch(stdout.slice(0, -CANARY.length - 1), CONTROL);
  });

  it('pass where they are colours of the user’s own template', async () => {
    engine.serve(ROUTES);
    const { stdout } = await run(engine, ['service', 'ls', '--format', '\x1b[1m{{.Name}}']);
    assert.ok(stdout.startsWith(`\x1b[1m${ESCAPED}`), stdout);
    assert.doesNotMatch(stdout.slice(1), CONTROL);
  });

  it('have no way around the context', () => {
    const sources = readdirSync('swarmctl', { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('.ts'),
    );
    const bypassing = sources.filter((name) =>
      /process\.std(out|err)|console\./.test(readFileSync(join('swarmctl', name), 'utf8')),
    );
    assert.deepEqual(bypassing, ['run.ts']);
  });
});

it("the escaped characters are Unicode's controls, bidirectional controls and line separators", () => {
  const all = Array.from({ length: 0x10000 }, (_, code) => String.fromCharCode(code));
  assert.deepEqual(
    all.filter((char) => escapeLine(char) !== char),
    all.filter((char) => /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/u.test(char)),
  );
});
