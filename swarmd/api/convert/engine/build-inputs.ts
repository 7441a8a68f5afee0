import { ByteReader } from '../../../../common/async/byte-reader.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { digestOf, isDigest } from '../../../../common/docker/build/context-manifest.ts';
import {
  type BuildInputs,
  type CachedContext,
  checkContextName,
  checkSecretId,
} from '../../../../common/docker/build/inputs.ts';
import { checkJsonLimits } from '../../../../common/formats/json/limits.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { decodeText } from '../../../../common/formats/text-file.ts';
import { BUILD_LIMITS, CONTEXT_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit, type Limit } from '../../../../common/limits/limit.ts';
import { validateStackName } from '../../../../manager/index.ts';

/** Splits the body of `POST /build` into `length` bytes of inputs, and the tar. Throws SWM_INVALID_ARGUMENT. */
export async function readBuildInputs(
  body: AsyncIterable<Buffer>,
  length: number | undefined,
): Promise<{ inputs?: BuildInputs; tar: AsyncIterable<Buffer> }> {
  if (!length) return { tar: body };
  checkLimit(BUILD_LIMITS.inputs, 'inputs', length);
  const reader = new ByteReader(body, () => invalid('the body is shorter than "inputs" says'));
  const inputs = inputsFromApi(parse((await reader.exactly(length)).toString()));
  if (inputs.Context && !(await reader.isAtEnd()))
    throw invalid('a build with a cached context takes no archive');
  async function* rest(): AsyncGenerator<Buffer> {
    while (!(await reader.isAtEnd())) yield await reader.take(Infinity);
  }
  return { inputs, tar: rest() };
}

function parse(text: string): JsonReader {
  checkJsonLimits(text, 'inputs');
  try {
    return new JsonReader(JSON.parse(text));
  } catch {
    // The parser's message would quote the text, which holds secrets.
    throw invalid('the inputs of the build are not a JSON object');
  }
}

function inputsFromApi(json: JsonReader): BuildInputs {
  const each = <T>(key: string, limit: Limit, convert: (map: JsonReader, name: string) => T) => {
    const map = json.map(key);
    checkLimit(limit, key, map.names.length);
    return Object.fromEntries(map.names.map((name) => [name, convert(map, name)]));
  };
  const context = json.object('Context');
  const dockerfile = Buffer.from(context?.string('Dockerfile') ?? '');
  checkLimit(BUILD_LIMITS.dockerfile, 'Dockerfile', dockerfile.length);
  const Stack = json.string('Stack');
  if (Stack) validateStackName(Stack);
  return {
    ...(Stack && { Stack }),
    ...(context && { Context: { ...cachedContext(context), Dockerfile: decodeText(dockerfile) } }),
    Directories: each('Directories', BUILD_LIMITS.contexts, (map, name) =>
      cachedContext(named(map, name)),
    ),
    Images: each('Images', BUILD_LIMITS.contexts, (map, name) => {
      const image = named(map, name);
      return { Image: image.string('Image'), Local: image.boolean('Local') };
    }),
    Secrets: each('Secrets', BUILD_LIMITS.secrets, (map, id) => {
      checkSecretId(id);
      const text = map.value(id);
      // The reader's own error would quote the value.
      if (typeof text !== 'string' || /[^a-z\d+/=]/i.test(text))
        throw invalid(`secret ${id} must be base64`);
      const data = Buffer.from(text, 'base64');
      checkLimit(BUILD_LIMITS.secret, `secret ${id}`, data.length);
      return data.toString('base64');
    }),
  };
}

function named(map: JsonReader, name: string): JsonReader {
  checkContextName(name);
  return map.object(name) ?? map.fail(name, 'an object');
}

function cachedContext(json: JsonReader): CachedContext {
  const Pages = json.strings('Pages');
  checkLimit(CONTEXT_LIMITS.pages, 'Pages', Pages.length);
  if (!Pages.every(isDigest)) throw invalid('Pages must be SHA-256 digests in hexadecimal');
  return { Key: digestOf(json.string('Key')), Pages };
}
