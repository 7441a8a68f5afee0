// @needs haproxy

import assert from 'node:assert/strict';
import { Agent, type IncomingMessage } from 'node:http';
import { describe, it } from 'node:test';
import { fallbackCertificate } from '../../../netdriver/proxy/fallback-certificate.ts';
import { eventually } from '../../support/eventually.ts';
import { PINNED, programPath } from '../../support/tools.ts';
import { describeBehaviour } from '../../unit/netdriver/proxy/config/behaviour.ts';
import { route, tableOf } from '../../unit/netdriver/proxy/config/tables.ts';
import { EntryNode } from '../../unit/netdriver/proxy/entry-node.ts';
import { lifecycleCases } from '../../unit/netdriver/proxy/lifecycle-cases.ts';
import { noRoot } from '../../unit/netdriver/support/hosts.ts';

const hostNames = (count: number): string[] =>
  Array.from({ length: count }, (_, index) => `h${index}.test`);

describeBehaviour('haproxy', { isRelayed: true });

describe('the entry proxy with HAProxy 3.0', { skip: noRoot }, () =>
  lifecycleCases(programPath('haproxy', PINNED)),
);

describe('the entry proxy at its limits', { skip: noRoot }, () => {
  it('changes an endpoint among 1,000 routes without a reload, and restarts with them', async (t) => {
    const node = await EntryNode.start(t, programPath('haproxy'));
    const names = hostNames(1000);
    const hosts = Object.fromEntries(
      names.map((name) => [name, { certificate: fallbackCertificate() }]),
    );
    await node.serve(
      tableOf(
        names.map((name, index) => route(`${name}:80`, index < 100 ? 'a' : name)),
        { hosts },
      ),
    );
    const pid = node.currentPid();
    node.setTasks(await node.task('two'));
    await node.hasServers('two');
    assert.deepEqual(node.pids(), [pid]);
    const killedAt = performance.now();
    process.kill(pid, 'SIGKILL');
    await eventually(async () => assert.equal(await node.get('h99.test'), 'two'));
    t.diagnostic(`restarted in ${Math.round(performance.now() - killedAt)} ms`);
  });

  it('loses no stream and no keep-alive request in 40 reloads', async (t) => {
    const node = await EntryNode.start(t, programPath('haproxy'));
    const serve = (count: number) =>
      node.serve(tableOf(hostNames(count).map((name) => route(`${name}:80`))));
    await serve(1);
    const streams: IncomingMessage[] = [];
    const agent = new Agent({ keepAlive: true });
    for (let count = 2; count <= 41; count++) {
      streams.push(await node.request('h0.test', { path: '/stream' }));
      let isReloading = true;
      const reload = serve(count).finally(() => {
        isReloading = false;
      });
      while (isReloading) assert.equal(await node.get('h0.test', { agent, method: 'POST' }), 'one');
      await reload;
    }
    assert.equal(streams.filter(({ destroyed }) => destroyed).length, 0);
    for (const stream of streams) stream.destroy();
    agent.destroy();
    await eventually(() => assert.equal(node.pids().length, 1));
  });

  it('replaces a worker that hangs', async (t) => {
    const node = await EntryNode.start(t, programPath('haproxy'));
    await node.serve(tableOf([route('x.test:80')]));
    const pid = node.currentPid();
    process.kill(pid, 'SIGSTOP');
    await eventually(() => assert.ok(!node.pids().includes(pid)), 180_000);
    assert.equal(await node.get('x.test'), 'one');
  });
});
