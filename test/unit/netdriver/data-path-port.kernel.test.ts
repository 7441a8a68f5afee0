import assert from 'node:assert/strict';
import { test } from 'node:test';
import { containerNetns, overlayNetns } from '../../../netdriver/base/names.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, overlayNetwork, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS } from './support/sockets.ts';

test('overlays move to the port that the managers name, and it is remembered', {
  skip: noRoot,
}, async (t) => {
  const lab = new Laboratory(2);
  t.after(() => lab.remove());
  await lab.start();
  const network = overlayNetwork('back');
  for (const { driver, index, kernel } of lab.hosts) {
    const { containerId } = sandboxConfig(`web${index}`);
    await driver.setNodeAttachments([attachment(network, `10.0.1.${10 + index}/24`)]);
    await driver.createSandbox(sandboxConfig(`web${index}`));
    await driver.connect(
      containerId,
      endpointConfig(`web${index}`, network, `10.0.1.${20 + index}/24`),
    );
    await greet(kernel, containerNetns(containerId), 80, `web${index}`);
    await driver.setDataPathPort(7789);
  }
  const here = lab.hosts[0]!;
  const { containerId } = sandboxConfig('web1');
  const ip = (command: string) =>
    inside(here.kernel, overlayNetns(network.id), 'ip', ...command.split(' '));
  const isOnPort = async () => {
    assert.match(ip('-d link show vxlan0'), /dstport 7789/);
    assert.match(
      await ask(here.kernel, containerNetns(containerId), '10.0.1.22', 80, IMPATIENCE_MS),
      /^web2/,
    );
  };
  await eventually(isOnPort);

  const running = [here.driver.sandbox(containerId)!];
  await here.driver.stop();
  ip('link del vxlan0');
  here.driver = here.renew();
  await here.driver.start(running);
  await here.driver.joinSwarm(here.identity);
  await eventually(isOnPort);
});
