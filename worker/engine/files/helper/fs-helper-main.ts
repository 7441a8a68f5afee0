import { writeFileSync } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { dieWithParent } from '../../../runtime/system/libc.ts';
import { type OperationRequest, perform } from './operations.ts';
import { errorReply, type Reply } from './reply.ts';

// The helper process: performs one operation for `FsHelper`. Tar data travels on stdin and stdout.
writeFileSync('/proc/self/comm', 'swarmd-fs');
dieWithParent();

process.once('message', async (request: OperationRequest) => {
  const reply = await answer(request).catch(errorReply);
  process.send?.(reply, () => process.exit());
});

async function answer(request: OperationRequest): Promise<Reply> {
  const result = await perform(request, process.stdin);
  if (request.name !== 'readTree') return { result };
  await pipeline(result as AsyncIterable<Buffer>, process.stdout);
  // `pipeline` does not flush stdout.
  await new Promise((resolve) => process.stdout.write('', resolve));
  return {};
}
