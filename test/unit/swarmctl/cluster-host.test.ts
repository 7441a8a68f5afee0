import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiClient } from '../../../swarmctl/client/client.ts';
import { clusterHost } from '../../../swarmctl/client/cluster-host.ts';

test('the cluster is beside the API of the node that is named', async () => {
  const places = {
    'unix:///run/swarm/swarmd.sock': 'unix:///run/swarm/cluster.sock',
    'unix:///run/swarm/cluster.sock': 'unix:///run/swarm/cluster.sock',
    'tcp://manager-1:2376': 'tcp://manager-1:3376',
    'tcp://[::1]': 'tcp://[::1]:3376',
    'ssh://root@manager-1': 'ssh://root@manager-1/run/swarm/cluster.sock',
    'ssh://manager-1:22/srv/swarmd.sock': 'ssh://manager-1:22/srv/cluster.sock',
  };
  for (const [host, cluster] of Object.entries(places)) assert.equal(clusterHost(host), cluster);
  assert.throws(() => clusterHost('http://10.0.0.1:2375'), /does not serve the cluster API/);
  const cluster = await new ApiClient('tcp://a:2376').ofCluster();
  assert.equal(cluster.host, 'tcp://a:3376');
  assert.equal((await cluster.ofCluster()).host, 'tcp://a:3376');
});
