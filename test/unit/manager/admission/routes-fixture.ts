import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { ROUTES_LABEL } from '../../../../common/edge/routes/route.ts';
import { automaticRollbackRefusal } from '../../../../manager/admission/service/stack-limits.ts';
import { serviceWarnings } from '../../../../manager/admission/stored-problems.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../proto/gen/swarm/control.ts';
import type { RequestOrigin } from '../../../../proto/gen/swarm/origin.ts';
import { SecretSpec, type ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { limitsBench, type SpecInit, specOf } from '../stacks/limits/fixture.ts';

export function routed(label: string, init: SpecInit = {}): SpecInit {
  return { ...init, annotations: { labels: { [ROUTES_LABEL]: label } } };
}

export async function routesBench() {
  const bench = await limitsBench();
  const { control, store, stored } = bench;
  return {
    ...bench,
    updateAs(origin: RequestOrigin, name: string, init: SpecInit, rollback = Rollback.NONE) {
      const { id: serviceId, meta } = stored(name);
      return control.updateService(
        { serviceId, version: meta?.version, spec: specOf(name, init), rollback },
        origin,
      );
    },
    /** A name `STACK_SECRET` makes it that stack's. */
    async secret(name: string, data: string, more: Record<string, string> = {}): Promise<string> {
      const labels = { ...(name.includes('_') && { [STACK_LABEL]: name.split('_')[0] }), ...more };
      const spec = SecretSpec.fromPartial({
        annotations: { name, labels },
        data: Buffer.from(data),
      });
      return (await control.createSecret({ spec })).secret.id;
    },
    warnings: (name: string) => store.view((tx) => serviceWarnings(tx, stored(name).spec)).join(),
    automaticRollback: (name: string) =>
      store.view((tx) =>
        automaticRollbackRefusal(tx, stored(name), stored(name).previousSpec as ServiceSpec),
      )?.message ?? '',
  };
}
