// @covers proto manager/cluster manager/server manager/nodes/dispatcher netdriver/gossip
// @covers netdriver/reconcile

// The oldest release that supports a rolling upgrade.
process.env['SWARM_E2E_UPGRADE_FROM'] = '333c462d';
await import('../upgrade.test.ts');
