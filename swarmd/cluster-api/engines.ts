import { SwarmError } from '../../common/base/errors.ts';
import type { ExecInspect } from '../../worker/index.ts';
import type { Engines } from '../api/access/engines.ts';
import { type ClusterRouteComponents, contentOf } from '../node-rpc/call-route.ts';
import { ClusterCall } from '../node-rpc/cluster-call.ts';

type Strings = Readonly<Record<string, string>> | null;

/** The engines of all nodes, for authorization: a manager judges a request before it proxies it. */
export function clusterEngines(components: ClusterRouteComponents): Engines {
  const { locator } = components;
  return {
    async container(request, ref) {
      const call = new ClusterCall(components, request);
      const { id, node } = await locator.container(call, ref);
      const { Name, Config } = contentOf<{ Name: string; Config: { Labels?: Strings } }>(
        await call.ask(node, { path: `/containers/${id}/json` }),
      );
      return { id, name: Name.replace(/^\//, ''), labels: Config.Labels ?? {} };
    },

    async exec(request, id) {
      const call = new ClusterCall(components, request);
      const { node } = await locator.exec(call, id);
      const { ContainerID, ProcessConfig } = contentOf<ExecInspect>(
        await call.ask(node, { path: `/exec/${encodeURIComponent(id)}/json` }),
      );
      return { containerId: ContainerID, isPrivileged: ProcessConfig.privileged };
    },

    async volumes(request) {
      const call = new ClusterCall(components, request);
      // A node that is down gets no tasks, and must not block every deploy.
      const nodes = call.nodes.filter(({ isUp }) => isUp);
      const { answers, unreachable } = await call.askAll({ path: '/volumes' }, nodes);
      if (unreachable[0]) {
        const message = `cannot check who owns the volumes: ${unreachable[0].reason}`;
        throw new SwarmError('SWM_UNAVAILABLE', message, {
          hint: 'Try again when that node responds, or is marked down.',
        });
      }
      type Listed = { Volumes: { Name: string; Labels: Strings; Options: Strings }[] };
      return answers
        .flatMap((answer) => contentOf<Listed>(answer).Volumes)
        .map(({ Name, Labels, Options }) => ({
          name: Name,
          labels: Labels ?? {},
          options: Options ?? {},
        }));
    },
  };
}
