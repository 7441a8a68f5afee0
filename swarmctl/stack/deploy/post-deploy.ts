import {
  FILE_NOT_STORED,
  type FileDigests,
  fileDigest,
} from '../../../common/api/stacks/file-digests.ts';
import type { StackDeployRequest, StackFile, StackPlan } from '../../../common/api/stacks/stack.ts';
import { type ApiClient, ApiError } from '../../client/client.ts';
import { stackPath } from '../api.ts';

/** Sending less takes no longer than asking for it. */
const MIN_CHARACTERS = 32 * 1024;

/** Posts a deploy without the data that the stack stores already, such as the files of relative bind mounts. */
export async function postDeploy(
  api: ApiClient,
  name: string,
  whole: StackDeployRequest,
): Promise<StackPlan> {
  const post = (body: StackDeployRequest) =>
    api.post<StackPlan>(stackPath(name, 'deploy'), { body });
  const { Configs = [], Secrets = [] } = whole.Spec;
  if ([...Configs, ...Secrets].reduce((sum, { Data }) => sum + Data.length, 0) < MIN_CHARACTERS)
    return post(whole);
  const hashed = (kind: 'secret' | 'config') => (file: StackFile) =>
    [file, fileDigest(kind, file.Name, Buffer.from(file.Data, 'base64'))] as const;
  const digests = new Map([...Configs.map(hashed('config')), ...Secrets.map(hashed('secret'))]);
  const answer = await api
    .post<FileDigests>(stackPath(name, 'files'), { body: { Digests: [...digests.values()] } })
    // An older daemon answers 404, or 403 to a deployer. The deploy itself reports any other cause.
    .catch(() => undefined);
  const stored = new Set(answer?.Digests);
  const shorten = (file: StackFile): StackFile => {
    const DataDigest = digests.get(file) as string;
    return stored.has(DataDigest) ? { ...file, Data: '', DataDigest } : file;
  };
  try {
    return await post({
      ...whole,
      Spec: { ...whole.Spec, Configs: Configs.map(shorten), Secrets: Secrets.map(shorten) },
    });
  } catch (error) {
    if (error instanceof ApiError && error.message.includes(FILE_NOT_STORED)) return post(whole);
    throw error;
  }
}
