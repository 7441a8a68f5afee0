import { writeFileSync } from 'node:fs';
import { dieWithParent } from '../../../runtime/system/libc.ts';
import { errorReply, type Reply } from '../../files/helper/reply.ts';
import { OPERATIONS, type OperationName } from '../process-operations.ts';

// The transfer process: performs one operation on a volume's files, off the daemon's event loop.
writeFileSync('/proc/self/comm', 'swarmd-volume');
dieWithParent();

const write = (chunk: Buffer) =>
  new Promise<void>((resolve, reject) => {
    process.stdout.write(chunk, (error) => (error ? reject(error) : resolve()));
  });

process.once('message', async ({ name, args }: { name: OperationName; args: never }) => {
  const reply: Reply = await OPERATIONS[name](args, { input: process.stdin, write }).then(
    (result) => ({ result }),
    errorReply,
  );
  process.send?.(reply, () => process.exit());
});
