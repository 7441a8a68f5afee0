/** This walkthrough also covers IPv6-only hosts. It runs on IPv4 hosts as a long test. */
process.env['SWARM_E2E_IPV6'] = '1';
await import('./long/standalone-walkthrough.test.ts');
