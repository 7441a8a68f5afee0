// @covers netdriver/bridge netdriver/sandbox worker/engine/network

/** The same walkthrough on IPv6-only hosts. */
process.env['SWARM_E2E_IPV6'] = '1';
await import('../overlay-walkthrough.test.ts');
