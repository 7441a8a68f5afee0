import { closeSync, constants, mkdirSync, openSync, readSync, writeSync } from 'node:fs';
import { mount, unmount } from '../../../../../worker/runtime/system/libc.ts';

const FUSE_INIT = 26;
const OUT_HEADER_BYTES = 16;

/**
 * A FUSE server that reads every request and answers only the handshake. That is worse than a
 * silent NFS server: not even SIGKILL ends a process whose request has been read.
 */
export function mountSilentFuse(path: string): { requests(): number; close(): void } {
  mkdirSync(path, { recursive: true });
  const fd = openSync('/dev/fuse', constants.O_RDWR | constants.O_NONBLOCK);
  mount('silent', path, 'fuse', 0, `fd=${fd},rootmode=40000,user_id=0,group_id=0,allow_other`);
  const request = Buffer.alloc(1024 * 1024);
  let requests = 0;
  const timer = setInterval(() => {
    try {
      readSync(fd, request);
    } catch {
      return; // EAGAIN
    }
    if (request.readUInt32LE(4) === FUSE_INIT) writeSync(fd, initReply(request));
    else requests++;
  }, 5);
  return {
    requests: () => requests,
    close() {
      clearInterval(timer);
      closeSync(fd);
      unmount(path);
    },
  };
}

function initReply(request: Buffer): Buffer {
  const reply = Buffer.alloc(OUT_HEADER_BYTES + 64);
  reply.writeUInt32LE(reply.length, 0);
  request.copy(reply, 8, 8, 16);
  const [major, minor, readahead, parallelDirops] = [7, 31, 0, 1 << 18];
  for (const [index, value] of [major, minor, readahead, parallelDirops].entries()) {
    reply.writeUInt32LE(value, OUT_HEADER_BYTES + 4 * index);
  }
  return reply;
}
