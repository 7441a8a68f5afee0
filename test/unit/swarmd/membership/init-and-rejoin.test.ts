import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRootCa } from '../../../../manager/access/ca/pki/root-ca.ts';
import {
  NodeSpec_Availability as Availability,
  ExternalCA,
} from '../../../../proto/gen/swarm/specs.ts';
import { CfsslSigner } from '../../../support/cfssl-signer.ts';
import { tempDir } from '../../../support/cleanup.ts';
import { freeAddr } from '../../../support/loopback.ts';
import { beginSwarm, join, startable, tokens } from '../swarm-node.ts';

test('a root CA given at init signs for the nodes, and a member that joins again keeps its role', async (t) => {
  const root = await createRootCa(Date.now());
  const caConfig = {
    signingCaCert: Buffer.from(root.certificatePem),
    signingCaKey: Buffer.from(root.keyPem!),
  };
  const manager = startable(t, await tempDir(t));
  const remote = await beginSwarm(manager, { caConfig });
  const [cluster] = manager.manager!.readLocal((tx) => [...tx.all('cluster')]);
  assert.equal(`${cluster?.rootCa?.caCert}`, root.certificatePem);
  assert.equal(cluster?.spec?.caConfig?.signingCaKey.length, 0);
  const worker = startable(t, await tempDir(t));
  await join(worker, remote, tokens(manager).worker);
  const { nodeId } = worker.state();
  const signed = manager.manager!.readLocal((tx) => tx.get('node', nodeId)?.certificate);
  assert.ok(root.signed(`${signed?.certificate}`));

  const addr = await freeAddr();
  const again = (joinToken: string, availability?: Availability) =>
    worker.repoint({
      listenAddr: addr,
      advertiseAddr: addr,
      dataPathAddr: '',
      remoteAddrs: [remote],
      joinToken,
      availability,
    });
  await assert.rejects(again(tokens(manager).manager), /already part of a swarm, as a worker/);
  await assert.rejects(again(tokens(manager).worker, Availability.DRAIN), /availability active/);
  assert.equal(await again(tokens(manager).worker), true);
  assert.equal(await again(tokens(manager).worker), false);
});

test('an external CA given at init signs from the first certificate on', async (t) => {
  const root = await createRootCa(Date.now());
  const signer = await CfsslSigner.start(t, root, '');
  const external = ExternalCA.fromPartial({
    url: signer.url,
    caCert: Buffer.from(root.certificatePem),
  });
  const manager = startable(t, await tempDir(t));
  await beginSwarm(manager, { caConfig: { externalCas: [external] } });
  const [cluster] = manager.manager!.readLocal((tx) => [...tx.all('cluster')]);
  assert.deepEqual(
    [`${cluster?.rootCa?.caCert}`, cluster?.rootCa?.caKey.length],
    [root.certificatePem, 0],
  );
  assert.equal(signer.requests.at(-1)?.subject.CN, manager.state().nodeId);
});
