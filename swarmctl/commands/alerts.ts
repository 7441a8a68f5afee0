import { readFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import type { Command } from 'commander';
import {
  type AlertObject,
  WEBHOOK_FORMATS,
  type WebhookCreateRequest,
  type WebhookObject,
  type WebhookTestResult,
} from '../../common/api/health/alerts.ts';
import { CliError } from '../base/cli-error.ts';
import { type Context, print } from '../output/context.ts';
import { ago, naturalCompare } from '../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../output/list.ts';
import { removeEach } from '../output/remove.ts';

const ALERT_COLUMNS: readonly Column<AlertObject>[] = [
  { key: 'Kind', header: 'ALERT', value: ({ kind }) => kind },
  { key: 'Object', header: 'OBJECT', value: ({ object }) => `${object.type} ${object.name}` },
  { key: 'Status', header: 'STATUS', value: ({ status }) => status },
  {
    key: 'StartedAt',
    header: 'STARTED',
    value: ({ startedAt = '' }) => startedAt,
    cell: ({ startedAt }) => (startedAt ? ago(startedAt, Date.now()) : ''),
  },
  { key: 'Summary', header: 'SUMMARY', value: ({ summary }) => summary },
];

const WEBHOOK_COLUMNS: readonly Column<WebhookObject>[] = [
  { key: 'Name', header: 'NAME', value: ({ Name }) => Name },
  { key: 'URL', header: 'URL', value: ({ Origin }) => `${Origin}/…` },
  { key: 'Format', header: 'FORMAT', value: ({ Format = 'generic' }) => Format },
  { key: 'Signed', header: 'SIGNED', value: ({ Signed }) => (Signed ? 'yes' : 'no') },
  { key: 'Dropped', header: 'DROPPED', value: ({ Dropped = 0 }) => `${Dropped}` },
  { key: 'Pending', header: 'PENDING', value: ({ Pending }) => `${Pending}` },
  { key: 'LastDelivery', header: 'LAST DELIVERY', value: lastDelivery },
];

export function register(program: Command, context: Context): void {
  program
    .command('alert')
    .description('Show alerts')
    .command('ls')
    .alias('list')
    .description('List firing alerts, and detected problems that have not been notified')
    .option(...LIST_FORMAT)
    .action(async (flags: ListOptions) => {
      const alerts = await context.api.get<AlertObject[]>('/alerts');
      printList(context, alerts, ALERT_COLUMNS, flags, ({ id = '' }) => id);
    });
  const webhook = program.command('webhook').description('Manage the webhooks that receive alerts');
  webhook
    .command('create')
    .description('Notify a URL when an alert starts and when it ends')
    .argument('<name>')
    .argument('<url>', 'an http or https URL, or - to read it from standard input')
    .option(
      '--format <format>',
      `request format: ${WEBHOOK_FORMATS.join(', ')}; guessed from the URL by default`,
    )
    .option('--secret-file <file>', 'sign requests with HMAC-SHA256, using the key in this file')
    .action((name: string, url: string, flags) => create(context, name, url, flags));
  webhook
    .command('ls')
    .alias('list')
    .description('List webhooks with their last delivery')
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only')
    .action(async (flags: ListOptions) => {
      const webhooks = await context.api.get<WebhookObject[]>('/webhooks');
      webhooks.sort((a, b) => naturalCompare(a.Name, b.Name));
      printList(context, webhooks, WEBHOOK_COLUMNS, flags, ({ ID }) => ID);
    });
  webhook
    .command('test')
    .description('Send a test notification from this manager; exits with 1 unless it is accepted')
    .argument('<webhook>')
    .action(async (name: string) => {
      const result = await context.api.post<WebhookTestResult>(`${pathOf(name)}/test`, {});
      if (result.Error) throw new CliError(`webhook ${name} failed: ${result.Error}`);
      print(context, `webhook ${name} accepted the test notification`);
    });
  webhook
    .command('rm')
    .alias('remove')
    .description('Remove webhooks, with their undelivered notifications')
    .argument('<webhook...>')
    .action((names: string[]) => removeEach(context, names, pathOf));
}

async function create(
  context: Context,
  name: string,
  url: string,
  { format, secretFile }: { format?: string; secretFile?: string },
): Promise<void> {
  const body: WebhookCreateRequest = {
    Name: name,
    URL: url === '-' ? (await text(context.input)).trim() : url,
    ...(format !== undefined && { Format: format }),
    ...(secretFile !== undefined && { Secret: await readSecret(secretFile) }),
  };
  const { ID } = await context.api.post<{ ID: string }>('/webhooks/create', { body });
  print(context, ID);
}

async function readSecret(file: string): Promise<string> {
  const bytes = await readFile(file);
  // Windows PowerShell's `>` writes UTF-16.
  const secret = bytes.toString(bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf16le' : 'utf8').trim();
  if (secret === '')
    throw new CliError(`${file} is empty: write a key to it, or omit --secret-file`);
  if (secret.includes('\ufffd'))
    throw new CliError(`${file} is not text: encode the key as hex or base64`);
  return secret;
}

function pathOf(name: string): string {
  return `/webhooks/${encodeURIComponent(name)}`;
}

function lastDelivery({ LastAttempt: attempt }: WebhookObject): string {
  if (!attempt) return 'none yet';
  const when = ago(attempt.At, Date.now());
  return attempt.Error
    ? `attempt ${attempt.Failures} failed ${when}: ${attempt.Error}`
    : `succeeded ${when}`;
}
