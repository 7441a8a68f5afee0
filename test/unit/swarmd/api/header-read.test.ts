import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer, Socket } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { headerRead } from '../../../../swarmd/api/http/header-read.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';

test('output waits until a client on a Unix socket has read the header, unless it keeps its buffer', async (t) => {
  const path = join(await tempDir(t), 'api.sock');
  const server = createServer().listen(path);
  const client = new Socket().pause().connect(path);
  const [socket] = (await once(server, 'connection')) as [Socket];
  onEnd(t, () => void [client.destroy(), socket.destroy(), server.close()]);
  socket.write('HTTP/1.1 101 UPGRADED\r\n\r\n');
  const from = (agent: string) => ({ headers: { 'user-agent': agent } }) as IncomingMessage;
  assert.equal(headerRead(systemClock, from('Docker-Client/28.2.2'), socket), undefined);

  // Time stands still, so only the read ends the wait. It happens at the third poll.
  let polls = 0;
  const clock = {
    now: () => 0,
    monotonic: () => 0,
    setTimer(ms: number, callback: () => void) {
      if (++polls === 3) client.resume();
      return systemClock.setTimer(ms, callback);
    },
  };
  await headerRead(clock, from('docker-sdk-python/7.1.0'), socket);
  assert.ok(polls >= 3 && client.bytesRead > 0, `${polls} polls`);
});
