import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { type DebianImage, fetchDebianImage } from '../support/lab/debian-images.ts';
import { image, type Lab, REGISTRY } from './lab.ts';

const PUSH = fileURLToPath(new URL('../support/lab/push-debian-image.ts', import.meta.url));

/** Puts an image made of Debian's packages into the lab's registry, and returns its reference. */
export async function pushDebianImage(lab: Lab, name: DebianImage): Promise<string> {
  fetchDebianImage(name);
  const push = ['node', '--import', 'tsx', PUSH, `http://${REGISTRY}`, name];
  const { code, stderr } = await lab.client(...push);
  assert.equal(code, 0, stderr);
  return image(name);
}
