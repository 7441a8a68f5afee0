import { invalid } from '../../../../common/base/errors.ts';
import type { ReadTx } from '../../../../manager/index.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { jobToApi } from '../../convert/services/job.ts';
import { requireManager } from '../../guards.ts';
import { fromManager } from '../../http/errors.ts';
import { sendList } from '../../http/json-list.ts';
import type { ById } from '../../http/params.ts';
import { lookUp } from '../../lookup.ts';

/** Not of Docker's API: job services with their schedules and runs. */
export const jobRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/jobs', async (_request, reply) => {
    const manager = requireManager(node);
    const jobs = await manager.read((tx) => [...tx.all('service')].filter((s) => s.jobStatus));
    return sendList(reply, components, jobs, (job) => manager.readLocal((tx) => jobToApi(tx, job)));
  });

  app.get<ById>('/jobs/:id', async (request) =>
    requireManager(node).read((tx) => jobToApi(tx, lookUpJob(tx, request.params.id))),
  );

  app.post<ById>('/jobs/:id/run', async (request, reply) => {
    const manager = requireManager(node);
    const { id } = await manager.read((tx) => lookUpJob(tx, request.params.id));
    const { number } = await fromManager(controlFor(manager, request).runJob({ serviceId: id }));
    return reply.code(201).send({ ID: id, Number: number });
  });
};

function lookUpJob(tx: ReadTx, reference: string): Service {
  const service = lookUp(tx, 'service', reference);
  if (service.jobStatus) return service;
  throw invalid(`service ${reference} is not a job`, 'List jobs with "swarmctl job ls".');
}
