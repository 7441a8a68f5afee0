import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { RootCa } from '../../manager/access/ca/pki/root-ca.ts';
import { CLIENT_ADDRESS, LAB_NAME, SCRIPT } from './lab.ts';

interface Signer {
  readonly url: string;
  stop(): Promise<unknown>;
}

/** Starts a CFSSL server on port 8888 of the client outside the swarm. */
export async function startSigner(external: RootCa, swarmRoot: string): Promise<Signer> {
  const main = fileURLToPath(new URL('../support/cfssl-main.ts', import.meta.url));
  const { certificatePem, keyPem } = external;
  const clients = `${swarmRoot}\n${certificatePem}`;
  const signer = JSON.stringify({ root: certificatePem, key: keyPem, clients });
  const args = ['client', process.execPath, '--import', 'tsx', main, CLIENT_ADDRESS, '8888'];
  const child = spawn(SCRIPT, args, {
    env: { ...process.env, SWARM_LAB: LAB_NAME, SIGNER: signer },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const ended = once(child, 'exit');
  const stop = () => {
    child.stdin.end();
    return ended;
  };
  const died = ended.then(() => assert.fail('the signer did not start'));
  const [first] = await Promise.race([once(child.stdout, 'data'), died]);
  died.catch(() => undefined);
  return { url: String(first).trim(), stop };
}
