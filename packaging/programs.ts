import { EventEmitter } from 'node:events';
import { PassThrough } from 'node:stream';
import type { Command } from 'commander';
import { ApiClient } from '../swarmctl/client/client.ts';
import type { Context } from '../swarmctl/output/context.ts';
import { TextOutput } from '../swarmctl/output/text-output.ts';
import { createProgram } from '../swarmctl/program.ts';
import { createDaemonCommand } from '../swarmd/options/options.ts';

const NOWHERE = 'unix:///nowhere';

/** Has no daemon and no terminal. */
export const offlineContext: Context = {
  api: new ApiClient(NOWHERE),
  input: new PassThrough(),
  out: new TextOutput(() => new PassThrough()),
  err: new TextOutput(() => new PassThrough()),
  isTerminal: false,
  env: { SWARM_HOST: NOWHERE },
  signals: new EventEmitter(),
  exit: { code: 0 },
};

/** The command lines of both programs, to be looked at and not to be run. */
export const programs: Readonly<Record<string, Command>> = {
  swarmctl: await createProgram(offlineContext),
  swarmd: createDaemonCommand(),
};
