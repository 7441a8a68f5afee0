// Finds the field of each error: syntax here, and everything else from the manager's refusal.

import { isReference } from '../../common/docker/images/reference.ts';
import { shellWords } from '../../common/formats/shell-words.ts';
import { MIN_MEMORY_BYTES, MIN_NANO_CPUS } from '../../common/formats/units.ts';
import { isPort } from '../../common/net/port.ts';
import {
  type Form,
  type FormErrors,
  filled,
  type ListKey,
  RESOURCE_FIELDS,
  type Row,
  trimmed,
} from './form.ts';
import { amountOf } from './spec.ts';

const AMOUNTS = {
  NanoCPUs: { min: MIN_NANO_CPUS, message: 'Enter at least 0.001 CPUs, such as 0.5 or 2.' },
  MemoryBytes: {
    min: MIN_MEMORY_BYTES,
    message: 'Enter at least 4 MiB, with a unit, such as 256m or 1g.',
  },
};
const PORT_RANGE = 'Enter a port from 1 to 65535.';

const ROW_CHECKS: Readonly<Record<ListKey, (cells: string[]) => string | false>> = {
  env: ([name = '']) => !/^[^\s=]+$/.test(name) && 'Enter a name without spaces or "=".',
  routes: ([address = '', port = '', options = '']) =>
    (!/^[^\s;,]+$/.test(address) && 'Enter one host name, such as shop.example.com.') ||
    (options.includes(';') && 'Separate the options with commas.') ||
    (port !== '' && !isPortText(port) && PORT_RANGE),
  ports: ([published = '', target = '']) =>
    !(
      (published === '' || isPortText(published)) &&
      isPortText(target.replace(/\/(tcp|udp|sctp)$/, ''))
    ) && PORT_RANGE,
  volumes: ([name = '', path = '']) =>
    (!/^[a-z\d][\w.{}-]+$/i.test(name) && 'Enter the name of a volume, such as data.') ||
    (!path.startsWith('/') && 'Enter an absolute path in the container.'),
};

/** The first match names the field or section that a refusal is about. */
const SUBJECTS: readonly (readonly [RegExp, string])[] = [
  [/^image /, 'image'],
  [/\broutes?\b|\bhost (name|\S+\.\w)|\bdomains?\b/i, 'routes'],
  // A route's path, or the value of one of its options.
  [/^(path|check)\b|^[a-z-]+ must be .*, not "/, 'routes'],
  [/\b(env|environment|template)\b/i, 'env'],
  [/\b(volume|mount)s?\b/i, 'volumes'],
  [/\bports?\b/i, 'ports'],
  [/\b(image|repository|registry)\b/i, 'image'],
  [/\b(nano)?cpus?\b|\bmemory/i, 'resources'],
  [/\breplicas\b/i, 'replicas'],
  [/\bnetworks?\b/i, 'networks'],
  [/\bname\b/i, 'name'],
];
const CREATE_ONLY = ['volumes', 'ports', 'replicas', 'networks', 'name'];

/** A stored value is not checked, so that it cannot prevent another change. */
export function checkForm(initial: Form, form: Form): FormErrors {
  const errors: Record<string, string> = {};
  const check = (key: string, message: string | false) => {
    if (message) errors[key] ??= message;
  };
  check('name', form.name.trim() === '' && 'Enter a name.');
  check('image', !isReference(form.image.trim()) && 'Enter an image name, such as nginx:1.27.');
  check('command', !shellWords(form.command) && 'Close the quote.');
  check('replicas', !/^\d{1,9}$/.test(form.replicas.trim()) && 'Enter a whole number.');
  for (const { key, field } of RESOURCE_FIELDS.filter(
    (one) => form[one.key] !== initial[one.key],
  )) {
    const amount = amountOf(field, form[key]) ?? Number.NaN;
    const { min, message } = AMOUNTS[field];
    check(key, !(amount === 0 || (amount >= min && Number.isSafeInteger(amount))) && message);
  }
  for (const list of Object.keys(ROW_CHECKS) as ListKey[]) {
    for (const row of changedRows(initial, form, list)) {
      const cells = trimmed(row);
      check(row.id, ROW_CHECKS[list](cells));
      const isRepeated = form[list].some(
        (other) => other !== row && trimmed(other)[0] === cells[0],
      );
      check(
        row.id,
        (list === 'env' || list === 'routes') && isRepeated && `${cells[0]} is given twice.`,
      );
    }
  }
  return errors;
}

export function locateRefusal(message: string, initial: Form, form: Form): FormErrors {
  // A service may be named like a subject.
  const reason = message.split('\n', 1)[0]?.replace(/\bservice \S+/g, '') ?? '';
  const [, key = 'form'] = SUBJECTS.find(([pattern]) => pattern.test(reason)) ?? [];
  if (initial.name && CREATE_ONLY.includes(key)) return { form: message };
  const rows = key in ROW_CHECKS ? changedRows(initial, form, key as ListKey) : [];
  const suspects =
    rows.length > 1 ? rows.filter((row) => reason.includes(trimmed(row)[0] ?? '')) : rows;
  return { [(suspects.length === 1 && suspects[0]?.id) || key]: message };
}

function changedRows(initial: Form, form: Form, list: ListKey): Row[] {
  const stored = new Set(initial[list].map(({ cells }) => cells));
  return filled(form[list]).filter(({ cells }) => !stored.has(cells));
}

function isPortText(text: string): boolean {
  return /^[1-9]\d*$/.test(text) && isPort(Number(text));
}
