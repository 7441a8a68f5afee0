import { type Body, variationsOf } from '../fields.ts';
import type { Case } from '../request.ts';

export interface Created {
  /** First word of the cases' names. */
  readonly name: string;
  /** Where the object is created: `/services/create`. */
  readonly create: string;
  /** Where it is then found, by `<id>`. */
  readonly object: string;
  /** Where it is removed, unless that is `object`. */
  readonly remove?: string;
  /** The field of the answer that has the id. */
  readonly id: string;
  readonly body: Body;
  /** For a body, the field of the object that Docker fills in asynchronously. */
  readonly awaits?: (body: object) => string | undefined;
}

/** For each variation of the body: create the object, look at it, remove it. */
export function createdCases({ name, id, body, awaits, ...paths }: Created): Case[] {
  return variationsOf(body).map((variation) => ({
    name: `${name} ${variation.name}`,
    steps: [
      { method: 'POST', path: paths.create, body: variation.body, save: { id } },
      { method: 'GET', path: paths.object, awaits: awaits?.(variation.body) },
      { method: 'DELETE', path: paths.remove ?? paths.object, query: { force: '1', v: '1' } },
    ],
  }));
}
