import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { systemHost } from '../../../../swarmctl/compose/cli.ts';
import { ComposeError } from '../../../../swarmctl/compose/compose-error.ts';
import { loadProject } from '../../../../swarmctl/compose/load/load-project.ts';
import { renderProject } from '../../../../swarmctl/compose/load/render.ts';
import { noCorpus } from '../../../support/skips.ts';
import { loadFiles } from './memory-host.ts';
import { digests, ownCases, REFUSED, recordedAnswers, SAMPLES, samples } from './oracle/cases.ts';

const answers = recordedAnswers();

describe('the loader agrees with Docker Compose', () => {
  for (const { name, files, options } of ownCases()) {
    it(name, () => {
      const load = () => loadFiles(files, options).project;
      const expected = answers.cases[name];
      if (expected === REFUSED) assert.throws(load, ComposeError);
      else assert.deepEqual(JSON.parse(renderProject(load(), 'json')), expected);
    });
  }

  it('refuses exactly the cases that are named so', () => {
    for (const { name } of ownCases()) {
      assert.equal(answers.cases[name] === REFUSED, name.startsWith('refuses'), name);
    }
  });
});

const isRecorded = ({ name }: { name: string }) => name in answers.samples;
const skip = samples().length === 0 && noCorpus(SAMPLES);

describe("the loader agrees with Docker Compose on other projects' files", { skip }, () => {
  for (const { name, cwd, file, stdin = '' } of samples().filter(isRecorded)) {
    it(name, () => {
      const host = systemHost(cwd, { HOME: '/home/user' }, Buffer.from(stdin));
      const load = () => loadProject({ files: [file] }, host).project;
      const expected = answers.samples[name];
      if (expected === REFUSED) assert.throws(load, ComposeError);
      else assert.deepEqual(digests(renderProject(load(), 'json')), expected);
    });
  }
});
