import assert from 'node:assert/strict';
import { converges, type Lab, lines } from './lab.ts';

/** Compares `system df` with du(1), and returns the bytes of each row. */
export async function explainedUsage(lab: Lab, host: string): Promise<Map<string, number>> {
  let rows = new Map<string, number>();
  await converges(async () => {
    const output = lines(await lab.swarmctl(host, 'system', 'df', '--format', 'json'));
    rows = new Map(output.map((line) => JSON.parse(line)).map((row) => [row.Type, row.DiskBytes]));
    const sum = [...rows.values()].reduce((a, b) => a + b, 0);
    const du = Number.parseInt(await lab.exec(host, 'du', '-sxB1', '/var/lib/swarm/'), 10);
    assert.ok(Math.abs(sum / du - 1) < 0.01, `df has ${sum} bytes, and du ${du}`);
    assert.ok(!rows.has('Unknown Files'), await lab.exec(host, 'ls', '-A', '/var/lib/swarm/'));
  });
  return rows;
}
