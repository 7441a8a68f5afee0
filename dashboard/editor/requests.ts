// Plans a form with the requests of `service create|update --dry-run`, and applies that very spec.

import type { ServiceObject, ServiceSpec } from '../../common/api/docker/objects.ts';
import type { ServicePlan } from '../../common/api/stacks/stack.ts';
import {
  choosePin,
  ifSameTag,
  imageOf,
  lookUpTag,
  withImage,
} from '../../common/docker/images/pin.ts';
import { get, post } from '../api.ts';
import { ApiError } from '../connection/index.ts';
import type { Form } from './form.ts';
import { changesImage, editedSpec, newSpec } from './spec.ts';

export interface Proposal {
  readonly plan: ServicePlan;
  readonly spec: ServiceSpec;
  /** The service as it was planned against; undefined for a new one. */
  readonly base: ServiceObject | undefined;
}

export async function propose(
  serviceId: string | undefined,
  initial: Form,
  form: Form,
): Promise<Proposal> {
  const base = serviceId ? await get<ServiceObject>(`/services/${serviceId}`) : undefined;
  const edited = base ? editedSpec(base.Spec, initial, form) : newSpec(form);
  const image = form.image.trim();
  const pin =
    changesImage(initial, form) && !image.includes('@') ? await pinOf(image, base) : undefined;
  if (pin?.refusal) throw new ApiError(404, `${pin.refusal}.`);
  const spec = pin?.pinned ? withImage(edited, pin.pinned) : edited;
  const plan = await post<ServicePlan>(base ? versioned(base, 'plan') : '/services/plan', spec);
  const Warnings = [...(pin?.warning ? [pin.warning] : []), ...plan.Warnings];
  return { plan: { ...plan, Warnings }, spec, base };
}

/** Resolves with the service's ID. */
export async function apply({ spec, base }: Proposal): Promise<string> {
  if (!base) return (await post<{ ID: string }>('/services/create', spec)).ID;
  await post(versioned(base, 'update'), spec);
  return base.ID;
}

export function isStale(error: unknown): boolean {
  return error instanceof ApiError && error.code === 'SWM_OUT_OF_SEQUENCE';
}

async function pinOf(image: string, base: ServiceObject | undefined) {
  const lookup = await lookUpTag(image, {
    registry: get,
    nodes: (path) => get(`${path}?local=1`),
    isNotFound: (error) => error instanceof ApiError && error.status === 404,
  });
  return choosePin(image, lookup, ifSameTag(imageOf(base?.Spec), image));
}

function versioned({ ID, Version }: ServiceObject, action: string): string {
  return `/services/${ID}/${action}?version=${Version.Index}`;
}
