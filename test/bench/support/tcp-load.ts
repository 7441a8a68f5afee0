/**
 * Usage: tcp-load answer PORT                     takes one byte of each connection, and ends it
 *        tcp-load swallow PORT                    takes all bytes, then answers with one
 *        tcp-load connect ROUNDS ADDRESS/PORT…    prints connections a second of CPU time
 *        tcp-load pour ROUNDS ADDRESS/PORT…       prints Gbit a second of CPU time
 *        tcp-load stream ROUNDS ADDRESS/PORT…     prints Gbit a second
 *
 * Processor time is that of the client and of the processes SERVERS. What others do on the machine hardly counts then.
 *
 * Clients print a list of rounds as JSON, with a number for each target. They turn to one after the other for a
 * moment, so that what else the machine does meets all alike. These are plain calls of libc: Node's own sockets
 * would need longer than the kernel, and measure themselves.
 */
import { readFileSync } from 'node:fs';
import koffi from 'koffi';
import { ipBytes, u16be } from '../../../netdriver/kernel/netlink/message.ts';

const AF = { ipv4: 2, ipv6: 10 } as const;
const STREAM = 1;
const SHUT_WR = 1;
const BACKLOG = 4096;
const TURN_MS = { connect: 50, pour: 300 } as const;
const QUESTION = Buffer.from('?');

const libc = koffi.load(null);
const socket = libc.func('int socket(int domain, int type, int protocol)');
const bind = libc.func('int bind(int fd, void *address, uint32_t size)');
const listen = libc.func('int listen(int fd, int backlog)');
const accept = libc.func('int accept(int fd, void *address, void *size)');
const connect = libc.func('int connect(int fd, void *address, uint32_t size)');
const read = libc.func('intptr_t read(int fd, _Out_ void *data, size_t size)');
const write = libc.func('intptr_t write(int fd, void *data, size_t size)');
const shutdown = libc.func('int shutdown(int fd, int how)');
const close = libc.func('int close(int fd)');

const block = Buffer.alloc(1 << 18);

const [role, first = '', ...targets] = process.argv.slice(2);
if (role === 'answer') serve(Number(first), answer);
if (role === 'swallow') serve(Number(first), swallow);
if (role === 'connect') console.log(JSON.stringify(inTurns(connections)));
if (role === 'pour') console.log(JSON.stringify(inTurns((to) => gigabits(to, usedSeconds))));
if (role === 'stream') console.log(JSON.stringify(inTurns((to) => gigabits(to, seconds))));

function serve(port: number, talk: (fd: number) => void): void {
  const listener = checked('socket', socket(AF.ipv6, STREAM, 0));
  const any = socketAddress(`::/${port}`);
  checked('bind', bind(listener, any, any.length));
  checked('listen', listen(listener, BACKLOG));
  console.log('listens');
  for (;;) {
    const fd = checked('accept', accept(listener, null, null));
    talk(fd);
    close(fd);
  }
}

/** A header of the PROXY protocol may come before the question. */
function answer(fd: number): void {
  for (;;) {
    const length = read(fd, block, 256);
    if (length <= 0 || block.subarray(0, length).includes(QUESTION)) return;
  }
}

function swallow(fd: number): void {
  while (read(fd, block, block.length) > 0);
  write(fd, block, 1);
}

function inTurns(measure: (to: Buffer) => number): number[][] {
  const addresses = targets.map(socketAddress);
  return Array.from({ length: Number(first) }, (_, round) => {
    // Who comes right after whom makes a difference of some percent: every other round goes backwards.
    if (round % 2 === 0) return addresses.map(measure);
    return addresses.toReversed().map(measure).toReversed();
  });
}

function connections(to: Buffer): number {
  const [begun, before] = [performance.now(), usedSeconds()];
  let count = 0;
  while (performance.now() - begun < TURN_MS.connect) {
    const fd = connected(to);
    checked('write', write(fd, QUESTION, QUESTION.length));
    checked('read', read(fd, block, 1));
    close(fd);
    count += 1;
  }
  return count / (usedSeconds() - before);
}

function gigabits(to: Buffer, now: () => number): number {
  const fd = connected(to);
  const [begun, before] = [performance.now(), now()];
  let bytes = 0;
  while (performance.now() - begun < TURN_MS.pour) {
    bytes += checked('write', write(fd, block, block.length));
  }
  shutdown(fd, SHUT_WR);
  checked('read', read(fd, block, 1)); // All has arrived.
  const taken = now() - before;
  close(fd);
  return (bytes * 8) / taken / 1e9;
}

function seconds(): number {
  return performance.now() / 1000;
}

/** Processor time of the first threads, which are all that works here. */
function usedSeconds(): number {
  const ids = ['self', ...(process.env['SERVERS'] ?? '').split(' ')];
  const used = ids.map((id) => readFileSync(`/proc/${id}/schedstat`, 'utf8').split(' ')[0]);
  return used.reduce((sum, nanoseconds) => sum + Number(nanoseconds), 0) / 1e9;
}

function connected(to: Buffer): number {
  const fd = checked('socket', socket(to.readUInt8(0), STREAM, 0));
  checked('connect', connect(fd, to, to.length));
  return fd;
}

/** A `sockaddr_in`, or a `sockaddr_in6`. */
function socketAddress(target: string): Buffer {
  const [ip = '', port] = target.split('/');
  const isIpv6 = ip.includes(':');
  const family = Buffer.from([isIpv6 ? AF.ipv6 : AF.ipv4, 0]);
  const parts = [family, u16be(Number(port))];
  if (isIpv6) return Buffer.concat([...parts, Buffer.alloc(4), ipBytes(ip), Buffer.alloc(4)]);
  return Buffer.concat([...parts, ipBytes(ip), Buffer.alloc(8)]);
}

function checked(call: string, result: number): number {
  if (result < 0) throw new Error(`${call} failed with errno ${koffi.errno()}`);
  return result;
}
