import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cpuUsage, memory, network, transferred } from '../../../../worker/engine/machine-usage.ts';
import { type ContainerRecord, newState } from '../../../../worker/engine/record/record.ts';
import { containerUsage } from '../../../../worker/engine/usage.ts';

const DEV = `Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo:     999       9    0    0    0     0          0         0      999       9    0    0    0     0       0          0
  eth0:     100       1    0    0    0     0          0         0       20       1    0    0    0     0       0          0
  eth1:       3       1    0    0    0     0          0         0        4       1    0    0    0     0       0          0
`;

const record = {
  ...{ id: 'c1', name: 'web.2.t1', taskId: 't1', hostConfig: { Memory: 5000 } },
  state: { ...newState, status: 'running', pid: 7 },
  config: {
    Labels: {
      'com.docker.swarm.task.name': 'web.2.t1',
      'com.docker.swarm.service.id': 's1',
      'com.docker.swarm.service.name': 'web',
    },
  },
} as unknown as ContainerRecord;

const FILES = {
  1: {
    '/sys/fs/cgroup/cpuacct/swarm/c1/cpuacct.usage': '1500000000\n',
    '/sys/fs/cgroup/memory/swarm/c1/memory.usage_in_bytes': '4096\n',
    '/sys/fs/cgroup/memory/swarm/c1/memory.stat': 'inactive_file 1\ntotal_inactive_file 96\n',
    '/sys/fs/cgroup/blkio/swarm/c1/blkio.throttle.io_service_bytes_recursive':
      '8:0 Read 30\n8:0 Write 40\n8:0 Sync 70\n8:16 Read 1\n8:0 Total 70\nTotal 71\n',
    '/sys/fs/cgroup/pids/swarm/c1/pids.current': '3\n',
  },
  2: {
    '/sys/fs/cgroup/swarm/c1/cpu.stat': 'usage_usec 1500000\nuser_usec 1\nsystem_usec 2\n',
    '/sys/fs/cgroup/swarm/c1/memory.current': '4096\n',
    '/sys/fs/cgroup/swarm/c1/memory.stat': 'anon 5\ninactive_file 96\n',
    '/sys/fs/cgroup/swarm/c1/io.stat':
      '8:0 rbytes=30 wbytes=40 rios=1 wios=1 dbytes=0 dios=0\n8:16 rbytes=1 wbytes=0\n',
    '/sys/fs/cgroup/swarm/c1/pids.current': '3\n',
  },
} as const;

for (const version of [1, 2] as const) {
  const world = { cgroupVersion: version, cgroupOf: ({ id }: ContainerRecord) => `/swarm/${id}` };

  test(`a container's usage from cgroup v${version}`, () => {
    const files: Record<string, string> = { ...FILES[version], '/proc/7/net/dev': DEV };
    assert.deepEqual(
      containerUsage((path) => files[path] ?? '', record, world),
      {
        ...{ id: 'c1', name: 'web.2.t1', processes: 3, memoryLimitBytes: 5000 },
        ...{ cpuSeconds: 1.5, memoryBytes: 4000, readBytes: 31, writtenBytes: 40 },
        ...{ receivedBytes: 103, sentBytes: 24 },
        task: { id: 't1', slot: '2', serviceId: 's1', service: 'web' },
      },
    );
  });

  test(`one whose group is gone has none, with version ${version}`, () => {
    assert.equal(
      containerUsage(() => '', record, world),
      undefined,
    );
  });
}

test('machine usage: busy CPUs and unavailable memory', () => {
  const stat = 'cpu  100 10 50 9999 77 3 2 88 5 0\ncpu0 1 2\ncpu1 1 2\nintr 5\n';
  assert.deepEqual(cpuUsage(stat), { cpus: 2, cpuSeconds: 1.65 });
  const meminfo = 'MemTotal:       100 kB\nMemFree:  1 kB\nMemAvailable:     40 kB\n';
  assert.deepEqual(memory(meminfo), { memoryBytes: 60 * 1024, memorySizeBytes: 100 * 1024 });
});

test('bytes are counted once: at whole disks and at cards, or at the way out where there is no card', () => {
  const disks = ' 8 0 sda 5 0 10 0 6 0 20 0 0 0 0\n 8 1 sda1 5 0 10 0 6 0 20 0 0 0 0\n';
  assert.deepEqual(transferred(disks, ['sda']), { readBytes: 5120, writtenBytes: 10240 });
  const routes =
    'Iface\tDestination\tGateway\neth1\t00000000\t0100000A\neth0\t0000000A\t00000000\n';
  assert.deepEqual(network(DEV, ['eth0'], routes), { receivedBytes: 100, sentBytes: 20 });
  assert.deepEqual(network(DEV, [], routes), { receivedBytes: 3, sentBytes: 4 });
});
