// `POST /secrets/{id}/rotate` and its twin for configs. Only a manager can compare a secret's data.

import { failedPrecondition, invalid } from '../../../../common/base/errors.ts';
import { nextVersion, versionOf } from '../../../../common/workloads/file-versions.ts';
import {
  deployingStack,
  latestVersion,
  namedFile,
  type ReadTx,
} from '../../../../manager/index.ts';
import type { Config } from '../../../../proto/gen/swarm/objects.ts';
import { type ConfigSpec, SecretSpec } from '../../../../proto/gen/swarm/specs.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import { fromManager } from '../../http/errors.ts';
import { readJson } from '../../http/json-body.ts';
import type { ById } from '../../http/params.ts';

type Kind = 'secret' | 'config';

export const fileRotationRoutes: RouteGroup = (app, { node }) => {
  for (const kind of ['secret', 'config'] as const) {
    app.post<ById>(`/${kind}s/:id/rotate`, async (request, reply) => {
      const manager = requireManager(node);
      const data = (await readJson(request)).bytes('Data');
      if (data.length === 0) throw invalid(`the new data of the ${kind} is empty`);
      const { latest, next } = await manager.read((tx) => {
        const latest = rotatable(tx, kind, request.params.id);
        return {
          latest,
          next: latest.spec?.data.equals(data) ? undefined : nextSpec(tx, kind, latest, data),
        };
      });
      if (!next) return { ID: latest.id, Name: namedFile(latest).name };
      // Of two concurrent rotations, the second fails on the name.
      const control = controlFor(manager, request);
      const { id } =
        kind === 'secret'
          ? (await fromManager(control.createSecret({ spec: next }))).secret
          : (await fromManager(control.createConfig({ spec: next }))).config;
      return reply.code(201).send({ ID: id, Name: next.annotations?.name });
    });
  }
};

/** The latest version, unless a stack's deploys manage the series. */
function rotatable(tx: ReadTx, kind: Kind, reference: string): Config {
  const latest = latestVersion(tx, kind, reference);
  const { base } = versionOf(namedFile(latest));
  const stack = deployingStack(latest);
  if (stack === undefined) return latest;
  throw failedPrecondition(
    `${kind} ${base} belongs to stack ${stack}`,
    `Change its source, and run "swarmctl stack deploy ${stack}".`,
  );
}

function nextSpec(tx: ReadTx, kind: Kind, latest: Config, data: Buffer): ConfigSpec {
  const { base, version } = versionOf(namedFile(latest));
  const next = nextVersion(base, version, (name) => tx.find(kind, { name }).length > 0);
  const annotations = { name: next.name, labels: { ...namedFile(latest).labels, ...next.labels } };
  return SecretSpec.fromPartial({ annotations, data, templating: latest.spec?.templating });
}
