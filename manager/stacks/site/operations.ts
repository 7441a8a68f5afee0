import { Semaphore } from '../../../common/async/semaphore.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type {
  ProbeSiteRequest,
  ProbeSiteResponse,
  SiteAnswer,
} from '../../../proto/gen/swarm/stacks.ts';
import type { Store } from '../../store/types.ts';
import type { SiteComponents } from './ask.ts';
import { askSite, siteRoutes, withClientAnswers, withSpokenProtocol } from './ask.ts';

/** A deploy that repairs a hanging site waits no longer for it. */
const BEFORE_DEPLOY_TIMEOUT_MS = 5_000;

/** Shared by all readers. Deploys have their own, so that readers cannot starve them. */
const readerSlots = new WeakMap<Store, Semaphore>();

/** Writes nothing. */
export async function probeSite(
  components: SiteComponents,
  { serviceIds, keepsWorst }: ProbeSiteRequest,
): Promise<ProbeSiteResponse> {
  const { store } = components;
  const slots = readerSlots.get(store) ?? new Semaphore(ROUTE_LIMITS.probes.max);
  readerSlots.set(store, slots);
  const routes = store.view((tx) =>
    siteRoutes(
      tx,
      serviceIds.flatMap((id) => tx.get('service', id) ?? []),
    ),
  );
  const answers = await askSite(components, routes, {
    keeps: keepsWorst ? 'worst' : 'best',
    slots,
  });
  return { answers: await Promise.all(answers.map((one) => withSpokenProtocol(components, one))) };
}

export async function answersBeforeDeploy(
  components: SiteComponents,
  stack: string,
): Promise<SiteAnswer[]> {
  const { store } = components;
  const routes = store.view((tx) => siteRoutes(tx, tx.find('service', { stack })));
  const answers = await askSite(components, routes, {
    keeps: 'best',
    timeoutMs: BEFORE_DEPLOY_TIMEOUT_MS,
  });
  return store.view((tx) => withClientAnswers(tx, answers));
}
