import { uploadOwner } from '../../../common/docker/uploaded-images.ts';
import { privilege, type Rule } from './rules.ts';
import { owns } from './scope.ts';

/** The name is enough: nodes refuse an uploaded image under any other (`checkImageOwner`). */
export const imageViolations: Rule<string> = (image, context) => {
  const owner = uploadOwner(image);
  if (owner === undefined || owns(context, owner)) return [];
  return [privilege('image', image, `its image was uploaded for stack ${owner}`)];
};
