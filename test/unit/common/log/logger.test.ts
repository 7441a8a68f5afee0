import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

test('a line names its innermost module once, and keeps what else its loggers have', () => {
  const [plain, line] = linesOf(`
    const node = createLogger('info').child({ module: 'node', id: 'n1' });
    node.info('here');
    node.child({ module: 'consensus' }).child({ module: 'raft', term: 3 }).info('there');
  `);
  assert.match(plain ?? '', /"module":"node","id":"n1","msg":"here"}$/);
  assert.match(
    line ?? '',
    /^{"level":30,"time":"[^"]*","module":"raft","id":"n1","term":3,"msg":"there"}$/,
  );
});

test('another level counts for the loggers that are there, too', () => {
  const lines = linesOf(`
    const root = createLogger('info');
    const module = root.child({ module: 'node' }).child({ module: 'raft' });
    module.debug('before');
    root.level = 'debug';
    module.debug('after');
  `);
  assert.deepEqual(
    lines.map((line) => JSON.parse(line).msg),
    ['after'],
  );
});

test('what grpc-js says is a line of the log, and nothing on stderr', () => {
  const [line] = linesOf(`
    import { Server, ServerCredentials } from '@grpc/grpc-js';
    import { setGrpcLogger } from './swarmd/program/grpc-log.ts';
    setGrpcLogger(createLogger('info'));
    // An address that is none of this machine.
    new Server().bindAsync('192.0.2.1:2377', ServerCredentials.createInsecure(), () => {});
  `);
  assert.match(line ?? '', /"level":40,.*"module":"grpc","msg":"No address added/);
});

test('a full or closed standard output neither ends the process nor keeps it from ending', () => {
  const script = `
    import { createLogger } from './common/log/logger.ts';
    const logger = createLogger('info', 'journal');
    logger.info('first');
    process.once('beforeExit', () => {
      logger.info('second');
      logger.info('at the exit');
      process.exit(7);
    });`;
  for (const output of ['>/dev/full', '1</dev/null']) {
    const command = `"$0" --import tsx --input-type=module --eval "$1" ${output}`;
    const { status, stderr } = spawnSync('sh', ['-c', command, process.execPath, script], {
      encoding: 'utf8',
      timeout: 60_000,
    });
    assert.deepEqual({ status, stderr }, { status: 7, stderr: '' });
  }
});

test('events beyond the backlog are dropped and counted', () => {
  const lines = linesOf(`
    const logger = createLogger('info', 'journal');
    for (let i = 0; i < 500; i++) logger.info('x'.repeat(10_000));
  `);
  const dropped = /^<4>dropped log events.*\(dropped=(\d+)\)$/.exec(lines.pop() ?? '')?.[1];
  assert.equal(lines.length + Number(dropped), 500);
});

/** What a process logs that runs `code`; its logger writes to standard output. */
function linesOf(code: string): string[] {
  const script = `import { createLogger } from './common/log/logger.ts';\n${code}`;
  const args = ['--import', 'tsx', '--input-type=module', '--eval', script];
  const { stdout, stderr, status } = spawnSync(process.execPath, args, {
    encoding: 'utf8',
    maxBuffer: 2 ** 24,
  });
  assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
  return stdout.trim().split('\n');
}
