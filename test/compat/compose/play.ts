import { fileURLToPath } from 'node:url';
import type { Api } from '../../bench/support/api.ts';
import { converges, type Lab, mustSucceed, REGISTRY } from '../../e2e/lab.ts';
import type { Platform } from './platforms.ts';
import type { Project } from './project.ts';
import { ProjectRun } from './project-run.ts';
import { STEPS, type Transcript } from './transcript.ts';

const PUSH = fileURLToPath(new URL('push-images.ts', import.meta.url));

/** Runs the projects side by side on a new host. */
export async function play(
  platform: Platform,
  projects: readonly Project[],
): Promise<Transcript[]> {
  const lab = await platform.up();
  const api = lab.apis().get('manager') as Api;
  const runs = projects.map((project) => new ProjectRun(project, platform, lab, api));
  const close = async () => {
    api.close();
    await lab.down();
    for (const run of runs) run.close();
  };
  const interrupt = () => close().finally(() => process.exit(130));
  process.once('SIGINT', interrupt);
  try {
    const push = [process.execPath, '--import', 'tsx', PUSH, `http://${REGISTRY}`];
    mustSucceed(await lab.client(...push), push);
    for (const step of STEPS) {
      console.error(`${platform.name}: ${step}`);
      const rebooted = step === 'reboot' ? reboot(lab, platform) : undefined;
      await Promise.all([rebooted, ...runs.map((run) => run.take(step, rebooted))]);
    }
    return runs.map((run) => run.transcript);
  } finally {
    process.off('SIGINT', interrupt);
    await close();
  }
}

async function reboot(lab: Lab, { shutdownSignal }: Platform): Promise<void> {
  const pid = await lab.exec('manager', 'cat', '/run/swarm/swarmd.pid');
  await lab.exec('manager', 'kill', '-s', shutdownSignal, pid);
  await converges(() => lab.exec('manager', 'test', '!', '-d', `/proc/${pid}`));
  await lab.verb('poweroff', 'manager');
  await lab.verb('restart', 'manager');
}
