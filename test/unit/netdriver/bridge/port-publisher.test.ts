import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HostFirewall } from '../../../../netdriver/bridge/host-firewall.ts';
import { PortOverride } from '../../../../netdriver/bridge/port-override.ts';
import { PortPublisher } from '../../../../netdriver/bridge/port-publisher.ts';
import { lastPortDescriptor } from '../../../../netdriver/kernel/descriptor-limit.ts';
import { KernelError } from '../../../../netdriver/kernel/types.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { hostForwarding } from '../support/builders.ts';
import { FakeKernel } from '../support/fake-kernel.ts';

/** A publisher on whose clock each call to the kernel takes a millisecond. */
function publisher(onYield = async () => {}) {
  const kernel = new FakeKernel();
  const clock = Object.assign(new VirtualClock(), { monotonic: () => kernel.calls });
  const firewall = new HostFirewall({ kernel, forwarding: hostForwarding });
  const portOverride = new PortOverride({ kernel, firewall, clock });
  return {
    kernel,
    ports: new PortPublisher({ kernel, firewall, portOverride, clock, yieldTurn: onYield }),
  };
}

const bindings = (
  length: number,
  more: (i: number) => { hostPort: number; hostPortEnd?: number },
) =>
  Array.from({ length }, (_, i) => ({
    protocol: 'udp' as const,
    containerPort: i + 1,
    hostIp: '',
    ...more(i),
  }));

test('bindings that share a range of host ports go through it once', async (t) => {
  const { kernel, ports } = publisher();
  kernel.reserved.add('udp 1001');
  const owner = t.mock.method(kernel, 'portOwner');
  const wanted = bindings(300, () => ({ hostPort: 1000, hostPortEnd: 2000 }));
  const bound = await ports.reserve('c', 'container c', wanted);
  assert.deepEqual(
    [0, 1, 299].map((i) => bound[i]?.hostPort),
    [1000, 1002, 1300],
  );
  assert.deepEqual([kernel.calls, owner.mock.callCount()], [301, 0]);
});

test('many ports are reserved in slices', async () => {
  let yields = 0;
  const { ports } = publisher(async () => void yields++);
  await ports.reserve(
    'c',
    'container c',
    bindings(500, (i) => ({ hostPort: 1000 + i })),
  );
  assert.ok(yields >= 50, `${yields} yields`);
});

test('a release between two slices of a publish leaves no socket and no rule', async (t) => {
  let onYield = async () => {};
  const { kernel, ports } = publisher(() => onYield());
  await ports.reserve(
    'c',
    'container c',
    bindings(50, (i) => ({ hostPort: 1000 + i })),
  );
  const setPorts = t.mock.method(HostFirewall.prototype, 'setPorts');
  onYield = () => ports.release('c');
  await ports.publish('c', '172.17.0.2');
  assert.deepEqual([...kernel.reserved], []);
  assert.deepEqual(
    setPorts.mock.calls.map((call) => call.arguments),
    [['c', []]],
  );
});

test('without descriptors to spare a new container is refused, and a running one is adopted', async (t) => {
  const limits = 'Max processes  9  9  processes\nMax open files  20000  30000  files\n';
  assert.equal(lastPortDescriptor(limits), 16_000);
  const { kernel, ports } = publisher();
  const reservePort = kernel.reservePort.bind(kernel);
  t.mock.method(kernel, 'reservePort', (...args: Parameters<typeof reservePort>) => {
    if (kernel.reserved.size >= 10) throw new KernelError('EMFILE', 'more than 10 files are open');
    return reservePort(...args);
  });
  const wanted = bindings(20, (i) => ({ hostPort: 1000 + i }));
  await assert.rejects(ports.reserve('c', 'container c', wanted), {
    code: 'SWM_FAILED_PRECONDITION',
    message: /0.0.0.0:1010 failed: more than 10 files are open, the limit/,
  });
  assert.equal(kernel.reserved.size, 0);
  assert.deepEqual(await ports.reserve('c', 'container c', wanted, { isAdopted: true }), wanted);
});
