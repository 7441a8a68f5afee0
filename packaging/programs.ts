import { EventEmitter } from 'node:events';
import { PassThrough } from 'node:stream';
import type { Command } from 'commander';
import { ApiClient } from '../swarmctl/client.ts';
import { TextOutput } from '../swarmctl/output/text-output.ts';
import { createProgram } from '../swarmctl/program.ts';
import { createDaemonCommand } from '../swarmd/options/options.ts';

/** The command lines of both programs, to be looked at and not to be run. */
export const programs: Readonly<Record<string, Command>> = {
  swarmctl: await createProgram({
    api: new ApiClient('unix:///nowhere'),
    input: new PassThrough(),
    out: new TextOutput(() => new PassThrough()),
    err: new TextOutput(() => new PassThrough()),
    isTerminal: false,
    env: {},
    signals: new EventEmitter(),
    exit: { code: 0 },
  }),
  swarmd: createDaemonCommand(),
};
