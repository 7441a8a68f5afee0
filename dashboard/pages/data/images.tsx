// The images of all nodes. Each listing asks every node, so it refreshes only on request.
import { useEffect } from 'preact/hooks';
import { spacedBinarySize } from '../../../common/formats/units.ts';
import { apiFetch } from '../../connection/index.ts';
import { compareNames, withoutDigest } from '../../state/format.ts';
import type { Route } from '../../state/route.ts';
import { Banner, Empty, Lines, PageHeader, Pending, Time } from '../../ui/basics.tsx';
import { useSwarm } from '../../ui/context.ts';
import { ServiceLink } from '../../ui/links.tsx';
import { List } from '../../ui/list.tsx';
import { useRequest } from '../../ui/requests.ts';

/** An entry of the cluster API's `GET /images/json`. */
interface Image {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  readonly RepoDigests: readonly string[] | null;
  /** Seconds since the epoch. */
  readonly Created: number;
  readonly Size: number;
  readonly Nodes: readonly string[];
  readonly Services: readonly string[];
}

async function listImages(signal: AbortSignal) {
  const response = await apiFetch('/images/json', { signal });
  const images: Image[] = await response.json();
  return { images, unreachable: response.headers.get('warning')?.match(/"(.*)"/)?.[1] };
}

export function Images({ id }: Route) {
  const request = useRequest<Awaited<ReturnType<typeof listImages>>>();
  const { value, error, isPending } = request;
  useEffect(() => request.start(listImages), []);
  return (
    <>
      <PageHeader title="Images">
        <button type="button" aria-busy={isPending} onClick={() => request.start(listImages)}>
          {isPending && value ? 'Asking the nodes…' : 'Refresh'}
        </button>
      </PageHeader>
      {value?.unreachable && (
        <Banner tone="warn">This list is incomplete: {value.unreachable}</Banner>
      )}
      {value ? <ImageList images={value.images} filter={id} /> : <Pending error={error} />}
    </>
  );
}

function ImageList({ images, filter }: { images: readonly Image[]; filter: string }) {
  const { nodes, services } = useSwarm().tables;
  const pinned = [...new Set(services.values().map(({ image }) => image))];
  const rows = images
    .map((image) => ({ ...image, names: namesOf(image, pinned) }))
    .sort((a, b) => Number(!a.Services[0]) - Number(!b.Services[0]) || b.Created - a.Created);
  const linkTo = (name: string) => (
    <ServiceLink key={name} id={services.where('name', name)[0]?.id} label={name} />
  );
  return (
    <List
      noun="images"
      filter={filter}
      rows={rows}
      keyOf={({ Id }) => Id}
      textOf={({ names, Id, Nodes, Services }) => [...names, Id, ...Nodes, ...Services].join(' ')}
      columns={[
        {
          title: 'Image',
          cell: ({ names }) => (
            <span class="name">
              <Lines items={names} />
            </span>
          ),
        },
        {
          title: 'ID',
          isWideOnly: true,
          cell: ({ Id }) => (
            <code class="muted nowrap">{Id.replace('sha256:', '').slice(0, 12)}</code>
          ),
        },
        { title: 'Size', cell: ({ Size }) => <span class="nowrap">{spacedBinarySize(Size)}</span> },
        {
          title: 'Built',
          // Reproducible builds have no date.
          cell: ({ Created }) =>
            Created > 0 && <Time at={new Date(Created * 1000).toISOString()} />,
        },
        {
          title: 'Nodes',
          cell: ({ Nodes }) =>
            Nodes.length > 1 && Nodes.length === nodes.size ? (
              `all ${nodes.size}`
            ) : (
              <Lines items={Nodes.toSorted(compareNames)} />
            ),
        },
        {
          title: 'Needed by',
          cell: ({ Services }) =>
            Services[0] ? (
              <Lines items={Services.map(linkTo)} />
            ) : (
              <span class="muted">no service</span>
            ),
        },
      ]}
      empty={
        <Empty title="No images" command="swarmctl --cluster pull IMAGE">
          A node pulls an image with its first task, and a deploy builds those that have a build
          key.
        </Empty>
      }
    />
  );
}

/** A task's image is pulled by its digest, so only the service knows its tag. */
function namesOf({ RepoTags, RepoDigests }: Image, pinned: readonly string[]): readonly string[] {
  if (RepoTags?.length) return RepoTags;
  const digests = RepoDigests?.map((name) => name.slice(name.indexOf('@'))) ?? [];
  const tags = pinned.filter((name) => digests.some((digest) => name.endsWith(digest)));
  if (tags.length > 0) return tags.map(withoutDigest);
  return [`${withoutDigest(RepoDigests?.[0] ?? '')} (untagged)`.trim()];
}
