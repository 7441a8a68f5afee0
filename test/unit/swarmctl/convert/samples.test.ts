import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { serviceViolations } from '../../../../manager/admission/service/spec.ts';
import { refuseNew } from '../../../../manager/admission/violations.ts';
import type { FileAccess } from '../../../../swarmctl/base/disk-files.ts';
import { serviceSpecFromApi } from '../../../../swarmd/api/convert/services/service-spec.ts';
import { noCorpus } from '../../../support/skips.ts';
import { convert, SHARED_DATA } from './fixture.ts';

const SAMPLES = `${SHARED_DATA}/awesome-compose`;
const skip = !existsSync(SAMPLES) && noCorpus(SAMPLES);

/** The test data has only the Compose files, so every path exists here, with one file per directory. */
const files: FileAccess = {
  stat(realPath) {
    const kind = /\.\w+$|Dockerfile$/.test(realPath) ? 'file' : 'directory';
    return { kind, realPath, size: 9, mode: 0o644, uid: 0, gid: 0 };
  },
  list: () => ['a.txt'],
  read: () => Buffer.from('COPY . /a'),
};

test('the samples convert into services that a manager accepts', { skip }, () => {
  const refused: string[] = [];
  for (const name of readdirSync(SAMPLES).filter((name) => name !== 'LICENSE')) {
    const file = readdirSync(`${SAMPLES}/${name}`).find((one) => one.startsWith('compose.'));
    try {
      const { spec, fold } = convert(readFileSync(`${SAMPLES}/${name}/${file}`, 'utf8'), { files });
      for (const { Spec } of fold(spec.Services)) {
        const json = JSON.stringify(Spec).replace(/"(Secret|Config)Name"/g, '"$1ID":"id",$&');
        refuseNew(serviceViolations(serviceSpecFromApi(new JsonReader(JSON.parse(json)))));
      }
    } catch (error) {
      refused.push(`${name}: ${error}`);
    }
  }
  assert.deepEqual(refused, []);
});
