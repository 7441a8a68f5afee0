import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { backendChanges, flowsToForget } from '../../../../netdriver/balancer/load-balancer.ts';
import { ipv6PlanOf, planBalancer } from '../../../../netdriver/balancer/plan.ts';
import { GossipPort } from '../../../../proto/gen/swarm/gossip.ts';
import fc from '../../../support/fast-check.ts';
import { endpointRow } from '../support/rows.ts';

const init = {
  address: '10.0.1.9',
  scheduler: 'rr',
  mtu: 1450,
  ingress: false,
  hideClients: false,
  nodeId: 'near',
} as const;
const onIngress = { ...init, ingress: true };
const port = (init: Parameters<typeof GossipPort.fromPartial>[0]) => GossipPort.fromPartial(init);
const task = (ip: number, more: object = {}) =>
  endpointRow({ serviceId: 'web', virtualIp: '10.0.1.2', endpointIp: `10.0.1.${ip}`, ...more });

describe('the plan of a balancer', () => {
  test('a service has the tasks that claim its address; draining ones have no weight', () => {
    const rows = [
      task(4),
      task(3, { serviceDisabled: true }),
      endpointRow({ endpointIp: '10.0.1.7' }),
    ];
    assert.deepEqual(planBalancer(rows, init).services, [
      {
        vip: '10.0.1.2',
        backends: [
          { ip: '10.0.1.3', weight: 0 },
          { ip: '10.0.1.4', weight: 1 },
        ],
      },
    ]);
  });

  test('a task that does not listen yet gets connections while nobody else takes them', () => {
    const starting = { serviceStarting: true };
    const weights = (...rows: ReturnType<typeof task>[]) =>
      planBalancer(rows, init).services[0]?.backends.map(({ weight }) => weight);
    assert.deepEqual(weights(task(3), task(4, starting)), [1, 0]);
    assert.deepEqual(weights(task(3, { serviceDisabled: true }), task(4, starting)), [0, 1]);
    assert.deepEqual(weights(task(3, starting), task(4, starting)), [1, 1]);
  });

  test('without a virtual address there is nothing to balance', () => {
    assert.deepEqual(planBalancer([task(3, { virtualIp: '' })], init).services, []);
  });

  test('a port that another service was given leads to that one alone', () => {
    const ingressPorts = [port({ publishedPort: 80, targetPort: 80 })];
    const rows = [task(3, { ingressPorts }), task(4, { serviceId: 'next', ingressPorts })];
    for (const order of [rows, [...rows].reverse()]) {
      const [plan, ...others] = planBalancer(order, onIngress).ports;
      assert.deepEqual([plan?.backends, others], [[{ ip: '10.0.1.4', weight: 1 }], []]);
    }
  });

  test('by IPv6 a published port leads to those that say they answer by it', () => {
    const ingressPorts = [port({ publishedPort: 80, targetPort: 80 })];
    const rows = [task(3, { ingressPorts, ipv6: true }), task(4, { ingressPorts })];
    const twinOf = (ip: string) => ip.replace('10.0.1.', 'fd00::');
    const plan = planBalancer(rows, onIngress);
    assert.equal(plan.ports[0]?.backends.length, 2);
    const [twin] = ipv6PlanOf(plan, rows, twinOf)?.ports ?? [];
    assert.deepEqual(twin?.backends, [{ ip: 'fd00::3', weight: 1 }]);
  });

  test('on ingress, a port leads to every generation of a service that publishes it', () => {
    const old = [port({ publishedPort: 80, targetPort: 80 })];
    const next = [
      port({ publishedPort: 80, targetPort: 8080 }),
      port({ publishedPort: 53, targetPort: 53, protocol: 1 }),
      port({ targetPort: 99 }),
    ];
    const rows = [task(3, { ingressPorts: old }), task(4, { ingressPorts: next })];
    const ports = planBalancer(rows, onIngress).ports;
    assert.deepEqual(
      ports.map(({ protocol, port, backends }) => [protocol, port, backends.map((b) => b.ip)]),
      [
        ['udp', 53, ['10.0.1.4']],
        ['tcp', 80, ['10.0.1.3', '10.0.1.4']],
      ],
    );
  });

  test('services have one port on different addresses, and each another way in', () => {
    const on = (...places: string[]) => ({
      ingressPorts: [port({ publishedPort: 80, targetPort: 80, on: places })],
    });
    const rows = [
      task(3, on('10.9.0.1')),
      task(4, on('10.9.0.2')),
      task(5, { serviceId: 'next', virtualIp: '10.0.1.6', ...on('10.9.0.2', '10.9.0.3') }),
    ];
    for (const order of [rows, [...rows].reverse()]) {
      assert.deepEqual(
        planBalancer(order, onIngress).ports.map(({ on, backends }) => [
          on,
          backends.map(({ ip }) => ip),
        ]),
        [
          [{ places: ['10.9.0.2', '10.9.0.3'], address: '250.0.1.6' }, ['10.0.1.5']],
          [{ places: ['10.9.0.1'], address: '250.0.1.2' }, ['10.0.1.3', '10.0.1.4']],
        ],
      );
    }
  });

  test('a port that prefers local tasks keeps others as backups while there are any', () => {
    const ingressPorts = [port({ publishedPort: 80, targetPort: 80, preferLocal: true })];
    const backups = (serviceDisabled: boolean) => {
      const rows = [
        endpointRow(
          { serviceId: 'web', endpointIp: '10.0.1.3', ingressPorts, serviceDisabled },
          { owner: 'near' },
        ),
        task(4, { ingressPorts }),
      ];
      const [web] = planBalancer(rows, onIngress).ports;
      return web?.backends.map(({ backup = false }) => backup);
    };
    assert.deepEqual(backups(false), [false, true]);
    assert.deepEqual(backups(true), [false, false]);
  });

  test('backends of two generations of a service differ in whether they want a header', () => {
    const plain = port({ publishedPort: 80, targetPort: 80 });
    const rows = [
      task(3, { ingressPorts: [plain] }),
      task(4, { ingressPorts: [{ ...plain, proxyProtocol: 2 }] }),
    ];
    assert.deepEqual(planBalancer(rows, onIngress).ports[0]?.backends, [
      { ip: '10.0.1.3', weight: 1 },
      { ip: '10.0.1.4', weight: 1, proxyProtocol: 2 },
    ]);
  });

  test('by IPv6 others serve where the preferred local task has IPv4 alone', () => {
    const ingressPorts = [port({ publishedPort: 80, targetPort: 80, preferLocal: true })];
    const rows = [
      endpointRow({ serviceId: 'web', endpointIp: '10.0.1.3', ingressPorts }, { owner: 'near' }),
      task(4, { ingressPorts, ipv6: true }),
    ];
    const twinOf = (ip: string) => `fd00::${ip.split('.')[3]}`;
    const [web] = ipv6PlanOf(planBalancer(rows, onIngress), rows, twinOf)?.ports ?? [];
    assert.deepEqual(web?.backends, [{ ip: 'fd00::4', weight: 1 }]);
  });

  test('a port hides clients when all want it, or when there are too many nodes', () => {
    const hidden = [port({ publishedPort: 80, targetPort: 80, snat: true })];
    const open = [port({ publishedPort: 80, targetPort: 80 })];
    const snatOf = (rows: ReturnType<typeof task>[], hideClients = false) =>
      planBalancer(rows, { ...onIngress, hideClients }).ports[0]?.snat;
    assert.equal(snatOf([task(3, { ingressPorts: hidden })]), true);
    assert.equal(
      snatOf([task(3, { ingressPorts: hidden }), task(4, { ingressPorts: open })]),
      false,
    );
    assert.equal(snatOf([task(3, { ingressPorts: open })], true), true);
  });

  test('the order of the rows does not matter', () => {
    const rows = [task(3), task(4), task(5, { serviceDisabled: true }), task(6, { virtualIp: '' })];
    const expected = planBalancer(rows, init);
    fc.assert(
      fc.property(fc.shuffledSubarray(rows, { minLength: rows.length }), (shuffled) => {
        assert.deepEqual(planBalancer(shuffled, init), expected);
      }),
    );
  });

  test('flows are forgotten of backends that left, and of UDP of those that drain', () => {
    const before = planBalancer([task(3), task(4), task(5)], init);
    const after = planBalancer([task(4, { serviceDisabled: true }), task(5), task(6)], init);
    assert.deepEqual(backendChanges([before], [after]), {
      gone: ['10.0.1.3'],
      drained: ['10.0.1.4'],
    });
    assert.deepEqual(backendChanges([after], [after]), { gone: [], drained: [] });
  });

  test('of a backend that is gone, connections that have ended are left alone', () => {
    // Their clients may use the ports again, for others.
    const flows = flowsToForget(['10.0.1.3'], ['10.0.1.4']);
    const states = flows.flatMap(({ protocol, state }) => (protocol === 'tcp' ? [state] : []));
    assert.deepEqual(states, ['SYN_SENT', 'ESTABLISHED']);
    const datagrams = flows.filter(({ protocol }) => protocol === 'udp');
    assert.deepEqual(
      datagrams.map(({ replySource }) => replySource),
      ['10.0.1.3', '10.0.1.4'],
    );
    assert.ok(flows.every(({ protocol }) => protocol !== undefined));
  });
});
