import type { Command } from 'commander';
import { canonicalName, repositoryOf, versionOf } from '../../../common/docker/images/reference.ts';
import { CliError } from '../../base/cli-error.ts';
import { PLATFORM_CHECK, platformQuery } from '../../images/platform.ts';
import { CONSTRAINT_HELP, pullImage } from '../../images/pull.ts';
import { imagePath, parseImage } from '../../images/reference.ts';
import { registryAuth } from '../../images/registry-auth.ts';
import { refuseContentTrust, refuseFlag } from '../../options/docker-flags.ts';
import { collect, collectCsv } from '../../options/parse.ts';
import { type Context, forEachName, print } from '../../output/context.ts';
import { progressTarget, showProgress } from '../../output/json-progress.ts';

export interface Removed {
  readonly Untagged?: string;
  readonly Deleted?: string;
}

/** Registered under `image`, and as the top-level pull, push, rmi and tag. */
export function register(parent: Command, context: Context): void {
  addPull(parent, context);
  addPush(parent, context);
  addRemove(parent, context);
  addTag(parent, context);
}

interface PullFlags {
  constraint: string[];
  platform?: string;
  quiet?: boolean;
}

function addPull(parent: Command, context: Context): void {
  const pull = refuseContentTrust(parent.command('pull'));
  refuseFlag(
    pull,
    '-a, --all-tags',
    'a node does not list the tags of a registry; pull each tag by name',
  )
    .description('Pull an image from a registry')
    .argument('<name[:tag|@digest]>')
    .option('--platform <os/arch>', 'image platform, e.g. linux/amd64')
    .option('--constraint <rule>', CONSTRAINT_HELP, collect, [])
    .option('-q, --quiet', 'do not print progress')
    .action(async (name: string, flags: PullFlags) => {
      const image = parseImage(name);
      if (!image.tag && !image.digest && !flags.quiet) {
        print(context, `Using default tag: ${versionOf(image)}`);
      }
      const progress = flags.quiet ? undefined : progressTarget(context);
      await pullImage(context, image, {
        constraint: flags.constraint,
        platform: flags.platform,
        progress,
      });
      print(context, canonicalName(image));
    });
}

function addPush(parent: Command, context: Context): void {
  refuseContentTrust(parent.command('push'))
    .description('Push an image to a registry')
    .argument('<name[:tag]>')
    .option(...PLATFORM_CHECK)
    .option('-a, --all-tags', 'push every tag of the repository')
    .option('-q, --quiet', 'do not print progress')
    .action(
      async (name: string, flags: { allTags?: boolean; platform?: string; quiet?: boolean }) => {
        const image = parseImage(name);
        if (image.digest) throw new CliError('cannot push a digest reference');
        if (flags.allTags && image.tag)
          throw new CliError('--all-tags requires an image name without a tag');
        if (!image.tag && !flags.allTags && !flags.quiet)
          print(context, 'Using default tag: latest');
        const answer = await context.api.stream('POST', imagePath(repositoryOf(image), 'push'), {
          query: {
            tag: flags.allTags ? undefined : versionOf(image),
            platform: platformQuery(flags.platform),
          },
          headers: { 'X-Registry-Auth': await registryAuth(name, context) },
        });
        await showProgress(answer, flags.quiet ? undefined : progressTarget(context));
        if (flags.quiet) print(context, flags.allTags ? repositoryOf(image) : canonicalName(image));
      },
    );
}

function addRemove(parent: Command, context: Context): void {
  const below = parent.name() === 'image';
  parent
    .command(below ? 'rm' : 'rmi')
    .aliases(below ? ['remove'] : [])
    .description('Remove images')
    .argument('<image...>')
    .option('-f, --force', 'remove the image even if containers use it')
    .option(...PLATFORM_CHECK, collectCsv, [])
    .option('--no-prune', 'keep untagged parent images')
    .action((images: string[], flags: { force?: boolean; platform: string[]; prune: boolean }) =>
      forEachName(context, images, async (image) => {
        const removed = await context.api.delete<Removed[]>(imagePath(image), {
          force: flags.force ? 1 : undefined,
          platforms: flags.platform.flatMap((text) => platformQuery(text) ?? []),
          noprune: flags.prune ? undefined : 1,
        });
        for (const line of removed.map(describeRemoved)) print(context, line);
      }),
    );
}

function addTag(parent: Command, context: Context): void {
  parent
    .command('tag')
    .description('Add a tag to an image')
    .argument('<image>')
    .argument('<name[:tag]>')
    .action(async (source: string, target: string) => {
      const image = parseImage(target);
      if (image.digest) throw new CliError('refusing to create a tag with a digest reference');
      await context.api.post(imagePath(source, 'tag'), {
        query: { repo: repositoryOf(image), tag: versionOf(image) },
      });
    });
}

export function describeRemoved({ Untagged, Deleted }: Removed): string {
  return Untagged === undefined ? `Deleted: ${Deleted}` : `Untagged: ${Untagged}`;
}
