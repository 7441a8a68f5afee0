import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { forwardingCalls } from '../../../../../netdriver/kernel/iptables/forwarding.ts';

/** The rules of chains after the calls, which nobody but iptables would check. */
function after(listing: string[], accept = true, devices = ['br0']): string[] {
  const lines = [...listing];
  for (const [verb, chain = '', ...rest] of forwardingCalls(lines.join('\n'), devices, accept)) {
    const own = (line: string) => line.startsWith(`-A ${chain} `);
    if (verb === '-D') {
      const at = lines.indexOf(`-A ${chain} ${rest.join(' ')}`);
      assert.ok(at >= 0, `iptables would refuse -D ${chain} ${rest.join(' ')}`);
      lines.splice(at, 1);
      continue;
    }
    const [position, ...rule] = rest;
    const places = lines.flatMap((line, index) => (own(line) ? [index] : []));
    const at = places[Number(position) - 1] ?? (places.at(-1) ?? lines.length - 1) + 1;
    assert.ok(Number(position) <= places.length + 1, `no position ${position} in ${chain}`);
    lines.splice(at, 0, `-A ${chain} ${rule.join(' ')}`);
  }
  return lines.filter((line) => line.startsWith('-A'));
}

const ours = (chain: string) => [`-A ${chain} -o br0 -j ACCEPT`, `-A ${chain} -i br0 -j ACCEPT`];

describe('the way past iptables', () => {
  test('nothing happens where nothing is dropped', () => {
    assert.deepEqual(after([]), []);
    assert.deepEqual(after(['-P FORWARD ACCEPT', '-N DOCKER-USER']), []);
    const some = ['-P FORWARD ACCEPT', '-A FORWARD -s 10.0.0.0/8 -j DROP'];
    assert.deepEqual(after(some), some.slice(1), 'what somebody forbade stays forbidden');
  });

  test('a policy that drops gets two rules, once', () => {
    const listing = ['-P FORWARD DROP'];
    assert.deepEqual(after(listing), ours('FORWARD'));
    assert.deepEqual(after([...listing, ...ours('FORWARD')]), ours('FORWARD'));
    assert.deepEqual(after([...listing, ours('FORWARD')[0] ?? '']).sort(), ours('FORWARD').sort());
    assert.deepEqual(after([...listing, ...ours('FORWARD')], false), []);
  });

  test('so does a last rule that drops, also in a chain of its own', () => {
    for (const end of [
      '-A FORWARD -j REJECT --reject-with icmp-host-prohibited',
      '-A FORWARD -j x',
    ]) {
      const listing = ['-P FORWARD ACCEPT', '-N x', '-A FORWARD -i lo -j ACCEPT', end];
      const rest = ['-A x -j DROP'];
      const [first, ...others] = after([...listing, ...rest]);
      assert.equal(first, '-A FORWARD -i lo -j ACCEPT');
      assert.deepEqual(others, [...ours('FORWARD'), end, ...rest]);
    }
  });

  test('what an administrator forbids comes first, whenever it was written', () => {
    const forbidden = '-A DOCKER-USER -p tcp -m tcp --dport 80 -j DROP';
    const docker = ['-P FORWARD DROP', '-N DOCKER-USER', '-A FORWARD -j DOCKER-USER'];
    const wanted = ['-A FORWARD -j DOCKER-USER', forbidden, ...ours('DOCKER-USER')];
    assert.deepEqual(after([...docker, forbidden]), wanted);
    assert.deepEqual(after([...docker, ...ours('DOCKER-USER'), forbidden]), wanted);
    const end = '-A DOCKER-USER -j RETURN';
    assert.deepEqual(after([...docker, ...ours('DOCKER-USER'), forbidden, end]), [...wanted, end]);
  });

  test('a chain of Docker that nothing leads to is of no use', () => {
    assert.deepEqual(after(['-P FORWARD DROP', '-N DOCKER-USER']), ours('FORWARD'));
  });

  test('several devices have their rules side by side', () => {
    const devices = ['br0', 'br1'];
    const once = after(['-P FORWARD DROP'], true, devices);
    assert.equal(once.length, 4);
    assert.deepEqual(after(['-P FORWARD DROP', ...once], true, devices), once);
  });
});
