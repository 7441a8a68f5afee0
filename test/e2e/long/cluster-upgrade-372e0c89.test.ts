// @needs package:0.3.0

// `cluster upgrade` from 0.3.0, across a feature level.
process.env['SWARM_E2E_UPGRADE_FROM'] = '372e0c89';
await import('./cluster-upgrade.test.ts');
