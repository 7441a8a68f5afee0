// A stack with long names and one of everything, for the dashboard's pages.
import assert from 'node:assert/strict';
import { image, type Lab } from '../lab.ts';

export const PORTAL = 'customer_portal_production_europe';
export const PORTAL_ROUTE = 'customer-portal.production.eu-central.localhost';
/** In the environment, a secret and a config. */
export const PORTAL_VALUE = 'value-canary';

/** Each release has another secret. Requires the backup target `nas`. */
export async function deployPortal(lab: Lab, release: number): Promise<void> {
  const sleeper = {
    image: image('busybox'),
    command: ['sleep', '1d'],
    stop_signal: 'SIGKILL',
  };
  const deploy = {
    update_config: { monitor: '1s', parallelism: 0, failure_action: 'continue' },
    placement: { constraints: ['node.role==manager'] },
  };
  const environment = {
    DATABASE_URL: `postgres://portal:${PORTAL_VALUE}@postgres/portal`,
    DJANGO_SETTINGS_MODULE: `portal.settings.release${release}`,
  };
  const services = {
    django_gunicorn_application: {
      image: image('whoami'),
      environment,
      secrets: ['django_session_signing_key'],
      configs: [{ source: 'gunicorn', target: '/etc/gunicorn/gunicorn.conf.py' }],
      depends_on: release > 1 ? ['postgres'] : [],
      deploy: {
        update_config: deploy.update_config,
        replicas: release,
        resources: { limits: { memory: `${release * 128}m` } },
      },
      'x-routes': [`${PORTAL_ROUTE}:80`, `${PORTAL_ROUTE}/administration:80`],
    },
    celery_background_worker: {
      ...sleeper,
      environment,
      secrets: ['django_session_signing_key'],
      volumes: ['user_uploaded_documents:/uploads'],
      deploy,
    },
    postgres: { ...sleeper, volumes: ['database:/var/lib/postgresql/data'], deploy },
    clear_sessions: { ...sleeper, command: ['true'], 'x-swarm': { cron: '30 4 1 1 *' } },
  };
  const backup = { target: 'nas', schedule: '0 3 1 1 *', keep: { daily: 7, weekly: 4 } };
  const file = JSON.stringify({
    services,
    volumes: {
      database: { 'x-backup': { ...backup, timezone: 'Europe/Berlin' } },
      user_uploaded_documents: { 'x-backup': backup },
    },
    secrets: { django_session_signing_key: { environment: 'KEY' } },
    configs: { gunicorn: { content: `# ${PORTAL_VALUE}` } },
  });
  const command = `KEY=${PORTAL_VALUE}${release} swarmctl stack deploy -f - ${PORTAL}`;
  const { code, stdout, stderr } = await lab.tryExecWith(file, lab.manager, 'sh', '-c', command);
  assert.equal(code, 0, stdout + stderr);
}
