import {
  type Outcome,
  type OutcomeQuery,
  overallState,
  type ServiceOutcome,
  selectedSlots,
} from '../../../common/api/health/outcome.ts';
import type { ReadTx } from '../../store/types.ts';
import { type DiagnoseComponents, Pass } from '../findings/pass.ts';
import { needsNodes } from '../findings/services/service-findings.ts';
import { serviceOutcome } from './service-outcome.ts';

/** The work is time-sliced by service, so different services may be read at different store versions. */
export async function outcomeOf(
  components: DiagnoseComponents,
  query: OutcomeQuery,
): Promise<Outcome> {
  const pass = new Pass(components);
  const since =
    query.since === 'now' ? new Date(components.clock.now()).toISOString() : query.since;
  const scope = { ...query, since: since ? Date.parse(since) : undefined };
  const services: ServiceOutcome[] = [];
  for (const [id, slots] of await pass.step(({ tx }) => select(tx, query))) {
    const explainsPlacement = await pass.step(({ tx }) => {
      const service = tx.get('service', id);
      return service && needsNodes(tx, service);
    });
    if (explainsPlacement) await pass.loadAllNodes();
    await pass.step((context) => {
      const service = context.tx.get('service', id);
      if (service) services.push(serviceOutcome(context, service, { ...scope, slots }));
    });
  }
  return { state: overallState(services), since, services };
}

/** Slots by service ID. The result of a one-off job concerns only a caller that names it. */
function select(
  tx: ReadTx,
  { stack, services = [] }: OutcomeQuery,
): Map<string, number[] | undefined> {
  const selected = new Map<string, number[] | undefined>();
  for (const [ref, slots] of selectedSlots(services)) {
    const service = tx.get('service', ref) ?? tx.find('service', { name: ref })[0];
    if (service) selected.set(service.id, slots);
  }
  if (!stack && services.length > 0) return selected;
  for (const { id, oneOff } of stack ? tx.find('service', { stack }) : tx.all('service'))
    if (!oneOff) selected.set(id, undefined);
  return selected;
}
