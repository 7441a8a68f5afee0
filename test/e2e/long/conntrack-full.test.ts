// @covers netdriver/kernel/conntrack worker/agent/reports

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, noLab } from '../lab.ts';

/** Needs its own lab: a manager that had queried the node earlier would still have connections to it. */
const skip = noLab;
const HOST = 'worker-1';
/** From the benchmarking range (RFC 2544). No packet is sent there. */
const NOWHERE = '198.19.0.1';
let lab: Lab;
let fillings = 0;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1 });
  const web = ['--name', 'web', '-p', '8080:80', '--mode', 'global', image('whoami')];
  await lab.swarmctl('manager', 'service', 'create', '-q', ...web);
});
after(async () => {
  await lab?.down();
});

/**
 * Adds flows until the conntrack table is full. The limit is per namespace, so other hosts are
 * unaffected.
 */
async function fill(): Promise<void> {
  const most = await lab.exec(HOST, 'sysctl', '-n', 'net.netfilter.nf_conntrack_max');
  const ends = `-s 198.18.%d.1 --sport %d -d ${NOWHERE} --dport ${++fillings}`;
  const flow = `printf "-I -p udp ${ends} -t 600 -u SEEN_REPLY,ASSURED\\n", i / 6e4, 1 + i % 6e4`;
  const flows = `BEGIN { for (i = 0; i < ${Number(most)}; i++) ${flow} }`;
  await lab.tryExec(HOST, 'sh', '-c', 'awk "$1" | conntrack --load-file -', 'sh', flows);
}

const status = () => lab.swarmctl('manager', 'node', 'inspect', '-f', '{{json .Status}}', HOST);

test('a host with a full conntrack table reports it over its existing session', {
  skip,
}, async () => {
  await fill();
  await converges(async () => assert.match(await status(), /conntrack table is full/));
  for (const question of [['doctor'], ['trace', HOST, ':8080']]) {
    await converges(async () => {
      // Some of the host's own flows have expired meanwhile.
      await fill();
      const { code, stderr, stdout } = await lab.trySwarmctl('manager', 'network', ...question);
      const said = `${stdout}${stderr}`.replace(/\s+/g, ' ');
      assert.match(said, /conntrack table (of worker-1 )?is full.*nf_conntrack_max/);
      assert.equal(code, 1);
    });
  }
});

test('the report clears when the table has free entries', { skip }, async () => {
  await lab.exec(HOST, 'sh', '-c', 'conntrack -D -d "$1" >/dev/null', 'sh', NOWHERE);
  await converges(async () => assert.doesNotMatch(await status(), /is full/));
});
