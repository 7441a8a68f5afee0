// The right that each route needs. A route that is missing here is refused to everybody but admins.
import type { Right } from '../../../common/access.ts';
import type { Shape } from './redact.ts';

export interface RouteOptions {
  /** The field table of the response. Routes with the right `read` or `operate` must have one. */
  readonly redact?: Shape;
  /** The route names no object: any one stack will do, and a body is judged by the policy. */
  readonly anyStack?: true;
  /** The route changes nothing, although its method is not GET or HEAD. */
  readonly isSafe?: true;
}

/**
 * An action is `TYPE.VERB`, and `{id}` names an object of that type. The rights between `read` and `admin`
 * are needed in that object's stack (see targets.ts), and without such an object in all stacks.
 */
export type RouteRule = readonly [right: Right, action: string, options?: RouteOptions];

export const ROUTE_TABLE: Readonly<Record<string, RouteRule>> = {
  'GET /_ping': ['read', 'system.ping', { redact: 'none' }],
  'HEAD /_ping': ['read', 'system.ping', { redact: 'none' }],
  'GET /version': ['read', 'system.version', { redact: 'version' }],
  'GET /whoami': ['read', 'system.whoami', { redact: 'caller' }],
  'GET /info': ['read', 'system.info', { redact: 'info' }],
  'GET /events': ['read', 'system.events', { redact: 'event' }],
  'GET /system/df': ['read', 'system.df', { redact: 'diskUsage' }],
  'GET /metrics': ['read', 'system.metrics', { redact: 'none' }],
  'GET /findings': ['read', 'system.findings', { redact: 'diagnosis' }],
  'GET /cluster/usage': ['read', 'system.usage', { redact: 'usage' }],
  'POST /auth': ['deploy', 'registry.login', { anyStack: true, isSafe: true }],
  'GET /distribution/{id}/json': ['deploy', 'registry.inspect', { anyStack: true }],

  'GET /user-api': ['admin', 'user.endpoint'],
  'GET /users': ['admin', 'user.list'],
  'GET /users/{id}': ['admin', 'user.inspect'],
  'POST /users/create': ['admin', 'user.create'],
  'POST /users/{id}/update': ['admin', 'user.update'],
  'POST /users/{id}/tokens': ['admin', 'user.create-token'],
  'POST /users/{id}/certificates': ['admin', 'user.create-certificate'],
  'DELETE /users/{id}/credentials/{id}': ['admin', 'user.revoke'],
  'DELETE /users/{id}': ['admin', 'user.remove'],

  'GET /owners': ['admin', 'owner.list'],
  'POST /owners/set': ['admin', 'owner.set'],
  'POST /owners/share': ['admin', 'owner.share'],
  'POST /owners/unshare': ['admin', 'owner.unshare'],
  'GET /alerts': ['read', 'alert.list', { redact: 'alert' }],
  'GET /webhooks': ['admin', 'webhook.list'],
  'POST /webhooks/create': ['admin', 'webhook.create'],
  'POST /webhooks/{id}/test': ['admin', 'webhook.test'],
  'DELETE /webhooks/{id}': ['admin', 'webhook.remove'],

  'GET /backup-targets': ['read', 'backup-target.list', { redact: 'backupTarget' }],
  'GET /backup-targets/{id}': ['read', 'backup-target.inspect', { redact: 'backupTarget' }],
  'POST /backup-targets/create': ['admin', 'backup-target.create'],
  'POST /backup-targets/{id}/update': ['admin', 'backup-target.update'],
  'POST /backup-targets/{id}/verify': ['admin', 'backup-target.verify'],
  'DELETE /backup-targets/{id}': ['admin', 'backup-target.remove'],
  // manager/backup-runs/access.ts checks the stack of each volume, backup and run.
  'GET /stacks/{id}/backup-volumes': ['deploy', 'stack.list-backup-volumes'],
  'GET /backups': ['deploy', 'backup.list', { anyStack: true }],
  'POST /backups/create': ['deploy', 'backup.create', { anyStack: true }],
  'POST /backups/restore': ['deploy', 'backup.restore', { anyStack: true }],
  'GET /backup-runs': ['deploy', 'backup-run.list', { anyStack: true }],
  'GET /backup-runs/{id}': ['deploy', 'backup-run.inspect', { anyStack: true }],
  'POST /backup-runs/{id}/cancel': ['deploy', 'backup-run.cancel', { anyStack: true }],

  'GET /audit': ['admin', 'audit.list'],
  'POST /dashboard/logins': ['read', 'dashboard.create-login', { redact: 'login' }],
  'POST /dashboard/tunnel': ['read', 'dashboard.tunnel', { redact: 'none', isSafe: true }],

  'GET /swarm': ['read', 'swarm.inspect', { redact: 'swarm' }],
  'GET /swarm/unlockkey': ['admin', 'swarm.unlock-key'],
  'GET /swarm/backup': ['admin', 'swarm.backup'],
  'POST /swarm/init': ['admin', 'swarm.init'],
  'POST /swarm/join': ['admin', 'swarm.join'],
  'POST /swarm/leave': ['admin', 'swarm.leave'],
  'POST /swarm/unlock': ['admin', 'swarm.unlock'],
  'POST /swarm/update': ['admin', 'swarm.update'],
  'POST /swarm/recover': ['admin', 'swarm.recover'],
  'POST /swarm/recovery': ['admin', 'swarm.recover'],
  'POST /swarm/recovery/plan': ['admin', 'swarm.recovery-plan'],
  'GET /swarm/recovery': ['admin', 'swarm.recovery-status'],

  'GET /nodes': ['read', 'node.list', { redact: 'node' }],
  'GET /nodes/{id}': ['read', 'node.inspect', { redact: 'node' }],
  'GET /nodes/{id}/drain': ['read', 'node.drain-status', { redact: 'drain' }],
  'POST /nodes/{id}/drain': ['admin', 'node.drain'],
  'POST /nodes/{id}/update': ['admin', 'node.update'],
  'DELETE /nodes/{id}': ['admin', 'node.remove'],

  'GET /stacks': ['read', 'stack.list', { redact: 'stack' }],
  'GET /stacks/{id}': ['read', 'stack.inspect', { redact: 'stack' }],
  'GET /stacks/{id}/revisions': ['read', 'stack.history', { redact: 'revision' }],
  'POST /stacks/{id}/rollback': ['operate', 'stack.rollback', { redact: 'plan' }],
  'POST /stacks/{id}/deploy': ['deploy', 'stack.deploy'],
  'GET /stack-limits': ['read', 'stack.list-limits', { redact: 'limits' }],
  'GET /stacks/{id}/limits': ['read', 'stack.inspect-limits', { redact: 'limits' }],
  'POST /stacks/{id}/limits': ['admin', 'stack.set-limits'],
  'DELETE /stacks/{id}/limits': ['admin', 'stack.remove-limits'],
  'GET /stacks/{id}/uploads': ['deploy', 'stack.upload-usage'],
  'POST /stacks/{id}/uploads': ['deploy', 'stack.upload'],
  'DELETE /stacks/{id}': ['deploy', 'stack.remove'],

  'GET /services': ['read', 'service.list', { redact: 'service' }],
  'GET /services/{id}': ['read', 'service.inspect', { redact: 'service' }],
  'GET /services/{id}/logs': ['logs', 'service.logs'],
  // Anything but scaling, a restart or a rollback needs `deploy`: see service-writes.ts.
  'POST /services/{id}/update': ['operate', 'service.update', { redact: 'serviceUpdate' }],
  'POST /services/create': ['deploy', 'service.create', { anyStack: true }],
  'DELETE /services/{id}': ['deploy', 'service.remove'],
  'POST /services/rebalance': ['admin', 'service.rebalance'],

  'GET /routes': ['read', 'route.list', { redact: 'route' }],
  // entry/log-scope.ts checks the stack of each route.
  'GET /routes/logs': ['logs', 'route.logs', { anyStack: true }],
  'GET /routes/config': ['read', 'route.inspect-config', { redact: 'routeConfig' }],
  'POST /routes/config': ['admin', 'route.update-config'],
  'GET /certificates': ['read', 'certificate.list', { redact: 'certificate' }],
  'GET /certificates/root': ['read', 'certificate.root', { redact: 'certificateRoot' }],
  // The leader checks the stacks that have a route on the host.
  'POST /certificates/{id}/renew': ['deploy', 'certificate.renew', { anyStack: true }],

  'GET /jobs': ['read', 'job.list', { redact: 'job' }],
  'GET /jobs/{id}': ['read', 'job.inspect', { redact: 'job' }],
  'POST /jobs/{id}/run': ['operate', 'job.run', { redact: 'jobRun' }],

  'GET /tasks': ['read', 'task.list', { redact: 'task' }],
  'GET /tasks/{id}': ['read', 'task.inspect', { redact: 'task' }],
  'GET /tasks/{id}/placement': ['read', 'task.placement', { redact: 'placement' }],
  'GET /tasks/{id}/logs': ['logs', 'task.logs'],

  'GET /secrets': ['read', 'secret.list', { redact: 'secret' }],
  'GET /secrets/{id}': ['read', 'secret.inspect', { redact: 'secret' }],
  'POST /secrets/create': ['deploy', 'secret.create', { anyStack: true }],
  'POST /secrets/{id}/update': ['deploy', 'secret.update'],
  'POST /secrets/{id}/rotate': ['deploy', 'secret.rotate'],
  'DELETE /secrets/{id}': ['deploy', 'secret.remove'],

  'GET /configs': ['read', 'config.list', { redact: 'config' }],
  'GET /configs/{id}': ['read', 'config.inspect', { redact: 'config' }],
  'POST /configs/create': ['deploy', 'config.create', { anyStack: true }],
  'POST /configs/{id}/update': ['deploy', 'config.update'],
  'POST /configs/{id}/rotate': ['deploy', 'config.rotate'],
  'DELETE /configs/{id}': ['deploy', 'config.remove'],

  'GET /networks': ['read', 'network.list', { redact: 'network' }],
  'GET /networks/{id}': ['read', 'network.inspect', { redact: 'network' }],
  'GET /cluster/network': ['read', 'network.doctor', { redact: 'doctor' }],
  // A trace sends packets from any container or node to any address.
  'GET /cluster/trace': ['operate', 'network.trace', { redact: 'trace' }],
  'POST /networks/create': ['deploy', 'network.create', { anyStack: true }],
  'DELETE /networks/{id}': ['deploy', 'network.remove'],
  'POST /networks/{id}/connect': ['admin', 'network.connect'],
  'POST /networks/{id}/disconnect': ['admin', 'network.disconnect'],
  'POST /networks/{id}/enlarge': ['admin', 'network.enlarge'],
  'POST /networks/prune': ['admin', 'network.prune'],

  'GET /volumes': ['read', 'volume.list', { redact: 'volumes' }],
  'GET /volumes/{id}': ['read', 'volume.inspect', { redact: 'volume' }],
  'GET /cluster/volumes': ['read', 'volume.list', { redact: 'volumeCopies' }],
  'POST /volumes/create': ['admin', 'volume.create'],
  'POST /volume-policies/update': ['admin', 'volume.update'],
  'POST /volumes/prune': ['admin', 'volume.prune'],
  'DELETE /volumes/{id}': ['admin', 'volume.remove'],
  'GET /volume-archive': ['admin', 'volume.backup'],
  'PUT /volume-archive': ['admin', 'volume.restore'],
  'POST /volume-claims/adopt': ['admin', 'volume.adopt'],
  'POST /volume-claims/release': ['admin', 'volume.release'],
  'GET /volume-moves': ['read', 'volume-move.list', { redact: 'volumeMove' }],
  'GET /volume-moves/{id}': ['read', 'volume-move.inspect', { redact: 'volumeMove' }],
  'POST /volume-moves/create': ['admin', 'volume-move.create'],
  'POST /volume-moves/{id}/cancel': ['admin', 'volume-move.cancel'],
  'GET /volume-promotions/{id}': ['deploy', 'volume.promotion-status', { anyStack: true }],
  'GET /volume-promotions/{id}/plan': ['deploy', 'volume.promotion-plan', { anyStack: true }],
  'POST /volume-promotions/{id}/start': ['deploy', 'volume.promote', { anyStack: true }],
  'POST /volume-promotions/{id}/cancel': ['deploy', 'volume.cancel-promotion', { anyStack: true }],

  'GET /containers/json': ['read', 'container.list', { redact: 'containers' }],
  'GET /containers/{id}/json': ['read', 'container.inspect', { redact: 'container' }],
  'GET /containers/{id}/stats': ['read', 'container.stats', { redact: 'stats' }],
  'POST /containers/{id}/wait': ['read', 'container.wait', { redact: 'exit', isSafe: true }],
  'GET /containers/{id}/logs': ['logs', 'container.logs'],
  // Command lines may hold expanded environment values.
  'GET /containers/{id}/top': ['exec', 'container.top'],
  'GET /containers/{id}/changes': ['exec', 'container.diff'],
  'GET /containers/{id}/export': ['exec', 'container.export'],
  'HEAD /containers/{id}/archive': ['exec', 'container.stat'],
  'GET /containers/{id}/archive': ['exec', 'container.copy-from'],
  'PUT /containers/{id}/archive': ['exec', 'container.copy-to'],
  'POST /containers/{id}/attach': ['exec', 'container.attach'],
  'POST /containers/{id}/resize': ['exec', 'container.resize', { isSafe: true }],
  'POST /containers/{id}/exec': ['exec', 'container.exec'],
  'POST /exec/{id}/start': ['exec', 'exec.start'],
  'POST /exec/{id}/resize': ['exec', 'exec.resize', { isSafe: true }],
  'GET /exec/{id}/json': ['exec', 'exec.inspect'],
  'POST /containers/create': ['admin', 'container.create'],
  'POST /containers/prune': ['admin', 'container.prune'],
  'POST /containers/{id}/start': ['admin', 'container.start'],
  'POST /containers/{id}/stop': ['admin', 'container.stop'],
  'POST /containers/{id}/restart': ['admin', 'container.restart'],
  'POST /containers/{id}/kill': ['admin', 'container.kill'],
  'POST /containers/{id}/pause': ['admin', 'container.pause'],
  'POST /containers/{id}/unpause': ['admin', 'container.unpause'],
  'POST /containers/{id}/rename': ['admin', 'container.rename'],
  'POST /containers/{id}/update': ['admin', 'container.update'],
  'DELETE /containers/{id}': ['admin', 'container.remove'],
  'DELETE /containers/{id}/{id}': ['admin', 'container.unlink'],
  'POST /commit': ['admin', 'container.commit'],

  'GET /images/json': ['read', 'image.list', { redact: 'images' }],
  'GET /images/{id}/json': ['read', 'image.inspect', { redact: 'image' }],
  'GET /images/{id}/history': ['read', 'image.history', { redact: 'layer' }],
  'GET /images/search': ['admin', 'image.search'],
  'GET /images/get': ['admin', 'image.save'],
  'GET /images/{id}/get': ['admin', 'image.save'],
  'POST /images/create': ['admin', 'image.pull'],
  'POST /images/load': ['admin', 'image.load'],
  'POST /images/prune': ['admin', 'image.prune'],
  'POST /images/{id}/push': ['admin', 'image.push'],
  'POST /images/{id}/tag': ['admin', 'image.tag'],
  'DELETE /images/{id}': ['admin', 'image.remove'],

  'POST /build': ['admin', 'build.run'],
  'POST /build/prune': ['admin', 'build.prune'],
  'POST /grpc': ['admin', 'build.grpc'],
  'POST /session': ['admin', 'build.session'],

  'GET /plugins': ['read', 'plugin.list', { redact: 'none' }],
  'GET /plugins/{id}': ['read', 'plugin.inspect', { redact: 'none' }],
};
