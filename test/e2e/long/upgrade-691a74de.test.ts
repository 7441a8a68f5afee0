// @covers proto manager/cluster manager/server manager/nodes/dispatcher netdriver/gossip
// @covers netdriver/reconcile

// A rolling upgrade that skips a release.
process.env['SWARM_E2E_UPGRADE_FROM'] = '691a74de';
await import('../upgrade.test.ts');
