import {
  type UploadedImage,
  type UploadUsage,
  uploadRepository,
} from '../../../../common/docker/images/uploaded-images.ts';
import { IMAGE_GC_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { validateStackName } from '../../../../manager/index.ts';
import type { RouteGroup } from '../../components.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';
import type { ByName } from '../../http/params.ts';
import { Query } from '../../http/query.ts';

/** Images that a client has built for a stack. The stack need not exist yet. */
export const stackUploadRoutes: RouteGroup = (app, { node }) => {
  const checkedStack = (name: string): string => {
    requireManager(node);
    validateStackName(name);
    return name;
  };

  app.post<ByName>('/stacks/:name/image-lease', async (request, reply) => {
    const stack = checkedStack(request.params.name);
    const body = await readJson(request);
    const [id, images] = [body.string('ID'), body.strings('Images')];
    checkLimit(IMAGE_GC_LIMITS.leaseText, 'ID', id.length);
    checkLimit(IMAGE_GC_LIMITS.leaseImages, 'Images', images.length);
    for (const { length } of images) checkLimit(IMAGE_GC_LIMITS.leaseText, 'Images', length);
    node.engine.images.lease(stack, id, images);
    return reply.code(204).send();
  });

  app.get<ByName>(
    '/stacks/:name/uploads',
    async (request): Promise<UploadUsage> =>
      node.engine.images.uploadUsage(
        checkedStack(request.params.name),
        new Query(request).strings('layer'),
      ),
  );

  app.post<ByName>('/stacks/:name/uploads', async (request, reply): Promise<UploadedImage> => {
    const stack = checkedStack(request.params.name);
    const { architecture, manifest, os } = await node.engine.images.upload(stack, request.raw);
    void reply.code(201);
    return {
      Repository: uploadRepository(stack),
      Digest: manifest.digest,
      Platform: { Architecture: architecture, OS: os },
    };
  });
};
