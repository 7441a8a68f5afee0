import type { LimitTable } from './limit.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;

/**
 * Images are checked when they arrive: by pull, load, import, commit or build. The defaults that an
 * image gives its containers are subject to the [engine limits](#engine-limits). Layers are streamed,
 * and limited only by disk space.
 */
export const IMAGE_LIMITS = {
  document: { subject: 'manifest, index or config of an image', max: 8 * MIB, unit: 'bytes' },
  jsonKeys: { subject: 'keys of one JSON object in such a document', max: 65_536 },
  jsonValues: { subject: 'JSON values in such a document', max: 200_000 },
  jsonDepth: { subject: 'JSON nesting in such a document', max: 64, unit: 'levels' },
  layers: {
    subject: 'layers of an image, as overlayfs allows',
    max: 500,
    hint: 'Flatten the image with `export` and `import`.',
  },
  history: { subject: 'history entries of an image', max: 10_000 },
  indexEntries: { subject: 'entries of an index, or images in an archive', max: 10_000 },
  indexDepth: { subject: 'nesting of indexes', max: 8, unit: 'levels' },
  indexCandidates: { subject: 'index entries that a pull reads to find its platform', max: 64 },
  layerUrls: { subject: 'URLs of a foreign layer that are tried', max: 8 },
  redirects: { subject: 'redirects of one request to a registry', max: 10 },
  name: { subject: 'repository name', max: 255, unit: 'characters' },
  tagVersions: { subject: 'digests that a node remembers for one tag', max: 8 },
  tagHistory: { subject: 'digests that it remembers for all tags', max: 4096 },
  registryReply: {
    subject: 'token or error reply of a registry, or output of a credential helper',
    max: MIB,
    unit: 'bytes',
  },
  changes: { subject: '`--change` instructions of a commit or import', max: 256 },
  change: {
    subject: 'one such instruction, or the message or author',
    max: 64 * KIB,
    unit: 'characters',
  },
} as const satisfies LimitTable;

/** Tar archives of `load`, `cp` and build contexts. File contents are streamed, and limited only by disk space. */
export const ARCHIVE_LIMITS = {
  metadata: {
    subject: 'names and documents in an image archive, without layers',
    max: 64 * MIB,
    unit: 'bytes',
  },
  entryName: { subject: 'path or link target of an entry', max: 64 * KIB, unit: 'characters' },
  records: { subject: 'PAX records of an entry', max: 8 * MIB, unit: 'bytes' },
  depth: { subject: 'directory nesting', max: 2_048, unit: 'levels' },
  directories: {
    subject: 'paths of all directories in an archive, plus 64 characters for each',
    max: 128 * MIB,
    unit: 'characters',
    hint: 'Split the archive.',
  },
  sparseMap: { subject: 'map of a sparse file', max: 2 * MIB, unit: 'bytes' },
} as const satisfies LimitTable;

export const BUILD_OUTPUT_LIMITS = {
  lines: { subject: 'output of a failed step that `stack deploy` prints, in lines', max: 100 },
  line: { subject: 'one of those lines', max: 2_000, unit: 'characters' },
  warnings: { subject: 'warnings of one build that `stack deploy` prints', max: 20 },
} as const satisfies LimitTable;

export const BUILD_LIMITS = {
  dockerfile: { subject: 'Dockerfile or `.dockerignore`', max: MIB, unit: 'bytes' },
  expansion: {
    subject:
      'all variables expanded in `FROM`, `ARG`, `ENV` and `ADD`, or in `--change` instructions',
    max: MIB,
    unit: 'characters',
  },
  nesting: { subject: 'nesting of variables in a Dockerfile', max: 64, unit: 'levels' },
  baseImages: { subject: 'images that a Dockerfile refers to', max: 256 },
  entries: {
    subject: 'tags, build arguments, labels, cache sources, extra hosts or ulimits of a build',
    max: 1_024,
  },
  buildKitMessage: {
    subject: 'a build request to BuildKit, or its result',
    max: 16 * MIB,
    unit: 'bytes',
  },
  option: { subject: 'one build option', max: 120 * KIB, unit: 'bytes' },
  options: { subject: 'all options of a build, as JSON', max: MIB, unit: 'bytes' },
  secrets: { subject: 'secrets of a build', max: 100 },
  secret: { subject: 'one build secret', max: 511_999, unit: 'bytes' },
  contexts: { subject: 'additional contexts of a build', max: 32 },
  inputs: {
    subject: 'Dockerfile, secrets and page lists of a build, as JSON',
    max: 8 * MIB,
    unit: 'bytes',
  },
} as const satisfies LimitTable;

/** The [context cache](../internals/images.md#build-contexts) of a node. A main context with more entries is sent whole. */
export const CONTEXT_LIMITS = {
  entries: {
    subject: 'files and directories of a cached context',
    max: 500_000,
    hint: 'List unneeded files in `.dockerignore`.',
  },
  paths: { subject: 'all their paths and link targets', max: 128 * MIB, unit: 'characters' },
  page: { subject: 'page of a manifest', max: 256 * KIB, unit: 'bytes' },
  pages: { subject: 'pages of the manifests of a build', max: 32_768 },
  missing: { subject: 'missing blobs in one response', max: 20_000 },
  trees: { subject: 'contexts that are kept as directories', max: 64 },
  cache: {
    subject: 'disk space of the cache after a build; at most a tenth of the file system',
    max: 10 * GIB,
    unit: 'bytes',
  },
} as const satisfies LimitTable;

const UNUSED_UPLOADS_HINT =
  'Images that no service or revision uses are removed automatically. An admin can remove others with `image rm`.';

/** Images that a client [builds and uploads](../guides/images.md#deploy-from-ci) for a stack. */
export const UPLOAD_LIMITS = {
  image: {
    subject: 'an uploaded image, both as an archive and unpacked',
    max: 4 * GIB,
    unit: 'bytes',
    hint: 'Push it to a registry, and deploy with `--no-build`.',
  },
  blobs: { subject: 'blobs in the archive of an upload', max: 2_000 },
  stackBytes: {
    subject: 'disk space of the uploaded images of a stack on one manager',
    max: 32 * GIB,
    unit: 'bytes',
    hint: UNUSED_UPLOADS_HINT,
  },
  stackImages: {
    subject: 'uploaded images of a stack on one manager',
    max: 500,
    hint: UNUSED_UPLOADS_HINT,
  },
  idleTimeout: { subject: 'time without data during an upload', max: 120, unit: 'seconds' },
  retention: {
    subject: 'time that an image without a lease waits for its deploy',
    max: 3_600,
    unit: 'seconds',
  },
} as const satisfies LimitTable;

/** [Garbage collection](disk-space.md#image-garbage-collection) on each node. */
export const IMAGE_GC_LIMITS = {
  spareImages: { subject: 'unused images of deploys that stay for `image-gc-min-age`', max: 3 },
  currentBuilds: { subject: 'image names whose latest build stays cached at any size', max: 32 },
  supersededSteps: { subject: 'cached steps of other builds', max: 200 },
  supersededBytes: {
    subject: 'their disk space; at most a twentieth of the file system',
    max: 5 * GIB,
    unit: 'bytes',
  },
  supersededFiles: {
    subject: 'old versions of files in the context cache',
    max: 256 * MIB,
    unit: 'bytes',
  },
  buildKitBytes: {
    subject: "BuildKit's cache; at most a tenth of the file system",
    max: 10 * GIB,
    unit: 'bytes',
  },
  leases: { subject: 'image leases of a stack', max: 64 },
  allLeases: { subject: 'image leases of all stacks', max: 256 },
  leaseImages: { subject: 'images of a lease', max: 1_024 },
  leaseText: { subject: 'ID of a lease, or one of its images', max: 512, unit: 'characters' },
  leaseTimeout: { subject: 'time that a lease lasts without renewal', max: 600, unit: 'seconds' },
} as const satisfies LimitTable;
