import fc from 'fast-check';

// A fixed seed makes a commit pass or fail the same way every time. SWARM_TEST_SEED tries another.
fc.configureGlobal({ seed: Number(process.env['SWARM_TEST_SEED'] ?? 1) });

export default fc;
