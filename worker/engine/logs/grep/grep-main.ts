import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { errorReply } from '../../files/helper/reply.ts';
import { type GrepRequest, matchingRecords } from './match.ts';

// The grep process: matches blocks of log records for `GrepPool`, and ends with its IPC channel.
writeFileSync('/proc/self/comm', 'swarmd-grep');
// A search must not take CPU time from the tasks.
setPriority(10);
// V8 then switches to its linear-time engine, for the patterns that this engine supports.
setFlagsFromString('--enable-experimental-regexp-engine-on-excessive-backtracks');

process.on('message', (request: GrepRequest) => {
  try {
    process.send?.({ result: matchingRecords(request) });
  } catch (error) {
    process.send?.(errorReply(error));
  }
});
