import assert from 'node:assert/strict';
import type { Guest } from './guest.ts';

/** Needs a manager with the image `box`, and writer.sh in /mnt. */
export function backupSteps(guest: Guest): void {
  guest.step('a backup freezes the writer for its snapshot, and restores one instant', async () => {
    const mounts = '--mount src=ledger,dst=/data --mount type=bind,src=/mnt,dst=/mnt,ro';
    const limits = '--limit-cpu 0.1 --cgroup-parent my-app.slice';
    await guest.run(`
      mkdir /srv/backups; echo a-password-for-the-test >/root/password
      swarmctl backup target add local /srv/backups --password-file /root/password
      swarmctl service create -q --name writer ${limits} ${mounts} box sh /mnt/writer.sh
      swarmctl volume update --backup local --backup-schedule @yearly --snapshot-max-pause 1m ledger`);
    const id = await guest.run('swarmctl ps -q --no-trunc -f name=writer');
    const cgroup = `/sys/fs/cgroup/my.slice/my-app.slice/swarm-${id}.scope`;
    // The kernel notifies of each change of cgroup.events, however short the pause is.
    const watcher = `fs.watch('${cgroup}/cgroup.events', () => process.exit(0)); fs.writeFileSync('/run/watching', '')`;
    await guest.run(`
      timeout 800 /usr/lib/swarm-ts/node -e "${watcher}" & watcher=$!
      until test -e /run/watching; do sleep 1; done
      swarmctl backup run ledger
      wait $watcher
      grep -x 'frozen 0' ${cgroup}/cgroup.events
      swarmctl backup restore ledger --as restored`);
    const lines = async (path: string) =>
      Number(await guest.run(`wc -l </var/lib/swarm/volumes/${path}`));
    const [first, second] = [
      await lines('restored/_data/first'),
      await lines('restored/_data/second'),
    ];
    assert.ok(second > 0 && [0, 1].includes(first - second), `${first} and ${second} lines`);
    assert.ok((await lines('ledger/_data/second')) > first, 'the writer has not resumed');
    await guest.run('swarmctl service rm writer');
  });
}
