import { InvalidArgumentError, Option } from 'commander';
import type { ExternalCa } from '../../../common/api/docker/objects.ts';
import { PEM, readTextFile } from '../../../common/formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../../../common/limits/config-file.ts';
import { CliError } from '../../base/cli-error.ts';
import { collectParsed, parseFields } from '../../options/parse.ts';

/** An external CA as it is written on the command line; `cacert` is still the path of a file. */
export type ExternalCaFlag = ExternalCa;

export function externalCaOption(): Option {
  return new Option(
    '--external-ca <spec>',
    'external signing CA: protocol=cfssl,url=https://…[,cacert=FILE]',
  ).argParser(collectParsed(parseExternalCa));
}

/** Reads the files that the flags name. One that names none signs for `rootPem`. */
export async function readExternalCas(
  flags: readonly ExternalCaFlag[],
  rootPem = '',
): Promise<ExternalCa[]> {
  return Promise.all(
    flags.map(async (flag) => ({
      ...flag,
      CACert: flag.CACert ? readPem(flag.CACert) : rootPem,
    })),
  );
}

function parseExternalCa(text: string): ExternalCaFlag {
  let Protocol = '';
  let URL = '';
  let CACert = '';
  const Options: Record<string, string> = {};
  for (const [key, value] of parseFields(text)) {
    if (value === '')
      throw new InvalidArgumentError(`invalid field '${key}' must be a key=value pair`);
    if (key === 'protocol') Protocol = value.toLowerCase();
    else if (key === 'url') URL = value;
    else if (key === 'cacert') CACert = value;
    else Options[key] = value;
  }
  if (Protocol === '') {
    throw new InvalidArgumentError('the external-ca option needs a protocol= parameter');
  }
  if (Protocol !== 'cfssl') {
    throw new InvalidArgumentError(`unrecognized external CA protocol ${Protocol}`);
  }
  if (URL === '') throw new InvalidArgumentError('the external-ca option needs a url= parameter');
  return { Protocol, URL, Options, CACert };
}

/** Throws CliError when the file is no PEM. */
export function readPem(file: string): string {
  let text: string;
  try {
    text = readTextFile(file, CONFIG_FILE_LIMITS.clientFile, PEM);
  } catch (error) {
    throw new CliError(`cannot read ${file}: ${(error as Error).message}`);
  }
  if (text.includes('-----BEGIN ')) return text;
  throw new CliError(`${file} is not in PEM format: it has no "-----BEGIN …" line`);
}
