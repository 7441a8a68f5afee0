import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, test } from 'node:test';
import { systemRandom } from '../../../../common/base/random.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { HOST } from '../../../../netdriver/kernel/types.ts';
import { Esp, espFile } from '../../../../netdriver/overlay/esp.ts';
import { FakeKernel } from '../support/fake-kernel.ts';

const folder = mkdtempSync(`${tmpdir()}/esp-`);
after(() => rmSync(folder, { recursive: true }));
let count = 0;
const ESP_KEYS = [3, 2, 1].map((n) => Buffer.alloc(32, n));

/** A node of a swarm of two, with a kernel that has ESP. */
class Subject {
  readonly kernel = new FakeKernel();
  readonly #dir = `${folder}/${++count}`;
  readonly ipsec: NonNullable<FakeKernel['ipsec']> = { states: [], policies: new Map() };
  renewals = 0;
  esp = this.#create();

  constructor() {
    this.kernel.ipsec = this.ipsec;
  }

  /** Also again, as a new daemon on the same kernel and disk. */
  async start(isNeeded = false): Promise<void> {
    this.esp = this.#create();
    await this.esp.start();
    this.esp.onNonce(() => {
      this.renewals += 1;
    });
    this.esp.join({ nodeId: 'node1', port: 4790, isIpv6: false, isNeeded });
  }

  /** The managers know `nonce` for this node; resolves when that has been followed. */
  async tell(keys = ESP_KEYS, nonce = this.esp.nonce, other = 1): Promise<void> {
    const members = [nonce, Buffer.alloc(16, other)].map((espNonce, i) => ({
      ...{ nodeId: `node${i + 1}`, dataPathAddr: `192.0.2.${i + 1}` },
      espNonce,
    }));
    await this.esp.protect('secret');
    await this.esp.learn({ members, keys });
  }

  get leavesBy(): number | undefined {
    return this.ipsec.policies.get('out 4790');
  }

  #create(): Esp {
    const { kernel } = this;
    const components = { kernel, random: systemRandom, logger: silentLogger };
    return new Esp({ ...components, file: espFile(this.#dir) });
  }
}

async function working(): Promise<Subject> {
  const subject = new Subject();
  await subject.start();
  await subject.tell();
  assert.equal(subject.ipsec.states.length, 5);
  assert.notEqual(subject.leavesBy, undefined);
  return subject;
}

test('a kernel without ESP has no nonce, and no encrypted network', async () => {
  const subject = new Subject();
  subject.kernel.ipsec = undefined;
  await subject.start();
  assert.equal(subject.esp.nonce.length, 0);
  await assert.rejects(
    subject.esp.protect('secret'),
    /network secret is encrypted.*there is no ESP/,
  );
});

test('before the others know this node, nothing leaves', async () => {
  const subject = new Subject();
  await subject.start();
  assert.equal(subject.ipsec.policies.size, 0);
  await subject.esp.protect('secret');
  assert.deepEqual([...subject.ipsec.policies.keys()], ['in 4790', 'out 4790']);
  await subject.tell(ESP_KEYS, Buffer.alloc(16, 9));
  assert.equal(subject.leavesBy, undefined);
  await subject.tell();
  assert.notEqual(subject.leavesBy, undefined);
});

test('a restart of the daemon changes nothing, a reboot the nonce', async () => {
  const subject = await working();
  const { nonce } = subject.esp;
  const before = structuredClone(subject.ipsec);
  await subject.start(true);
  await subject.esp.protect('secret');
  assert.deepEqual([subject.esp.nonce, subject.ipsec], [nonce, before]);
  subject.ipsec.policies.clear();
  await subject.esp.protect('secret');
  assert.deepEqual(subject.ipsec, before);
  // A manager of an earlier release leads for a while.
  await subject.tell([]);
  await subject.tell();
  assert.deepEqual([subject.renewals, subject.ipsec], [0, before]);
  subject.kernel.setSysctls(HOST, { 'kernel/random/boot_id': 'another' });
  await subject.start();
  assert.notDeepEqual(subject.esp.nonce, nonce);
});

test('with a lost state, or keys of long ago, everything is made anew', async () => {
  const [robbed, restored] = [await working(), await working()];
  const nonces = [robbed, restored].map(({ esp }) => esp.nonce);
  robbed.ipsec.states = robbed.ipsec.states.slice(0, -1);
  await robbed.tell();
  await restored.tell([8, 7, 6].map((n) => Buffer.alloc(32, n)));
  for (const [index, { esp, ipsec, renewals, leavesBy }] of [robbed, restored].entries()) {
    assert.notDeepEqual(esp.nonce, nonces[index]);
    assert.deepEqual([renewals, ipsec.states, leavesBy], [1, [], undefined]);
  }
});

test('when another node rebooted there is one way to it, and none back to the old keys', async () => {
  const subject = await working();
  const { esp, ipsec } = subject;
  const toOther = () => ipsec.states.filter(({ destination }) => destination === '192.0.2.2');
  const before = toOther();
  await subject.tell(ESP_KEYS, esp.nonce, 2);
  assert.deepEqual(
    toOther().map(({ reqid }) => reqid),
    before.map(({ reqid }) => reqid),
  );
  assert.notDeepEqual(toOther(), before);
  assert.equal(subject.renewals, 0);
  await subject.tell();
  assert.equal(subject.renewals, 1);
});

test('who leaves the swarm has neither states nor policies, and another nonce', async () => {
  const { esp, ipsec } = await working();
  const { nonce } = esp;
  await esp.leave();
  assert.deepEqual([ipsec.states, ipsec.policies.size], [[], 0]);
  assert.notDeepEqual(esp.nonce, nonce);
});
