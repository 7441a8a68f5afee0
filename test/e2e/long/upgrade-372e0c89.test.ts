// @covers proto manager/cluster manager/server manager/nodes/dispatcher netdriver/gossip
// @covers netdriver/reconcile

// A rolling upgrade from 0.3.0, across a feature level.
process.env['SWARM_E2E_UPGRADE_FROM'] = '372e0c89';
await import('../upgrade.test.ts');
