import { Semaphore } from '../../../common/async/semaphore.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type {
  ProbeSiteRequest,
  ProbeSiteResponse,
  SiteAnswer,
  Stack,
} from '../../../proto/gen/swarm/stacks.ts';
import { findStack, isUnderWay } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx, Store } from '../../store/types.ts';
import type { SiteComponents } from './ask.ts';
import { askSite, siteRoutes, withClientAnswers, withSpokenProtocol } from './ask.ts';
import { withImprovements } from './baseline.ts';

/** A deploy that repairs a hanging site waits no longer for it. */
const BEFORE_DEPLOY_TIMEOUT_MS = 5_000;

/** Shared by all readers. Deploys have their own, so that readers cannot starve them. */
const readerSlots = new WeakMap<Store, Semaphore>();

/** Writes only when a route has begun to work since its deploy. */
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
  const stacks = new Map(routes.map(({ service }) => [service.id, stackOf('service', service)]));
  const confirmed = store.view((tx) => withClientAnswers(tx, answers));
  for (const [stack, own] of groupBy(confirmed, ({ serviceId }) => stacks.get(serviceId))) {
    // A store that refuses writes must not fail a diagnosis.
    if (stack) await storeImprovements(components, stack, own).catch(() => {});
  }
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

/** Not during a rollout, which the write would restart. */
export async function storeImprovements(
  { store }: SiteComponents,
  name: string,
  answers: readonly SiteAnswer[],
): Promise<void> {
  const improved = (tx: ReadTx): Stack | undefined => {
    const stack = findStack(tx, name);
    if (!stack || isUnderWay(stack)) return undefined;
    const revisions = withImprovements(stack.revisions, answers);
    return revisions === stack.revisions ? undefined : { ...stack, revisions };
  };
  if (!store.view(improved)) return;
  await store.update((tx) => {
    const stack = improved(tx);
    if (stack) tx.update('stack', stack);
  });
}
