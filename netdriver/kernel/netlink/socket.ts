import { close, closeSync } from 'node:fs';
import type { Steps } from '../../../common/async/time-slices.ts';
import { unpaced } from '../../base/steps.ts';
import { errnoName, IFNAMSIZ, syscall, syscallAsync } from '../syscalls.ts';
import { isKernelError, KernelError } from '../types.ts';
import {
  decodeAttributes,
  decodeMessages,
  decodeText,
  encodeMessage,
  type NetlinkReply,
  type NetlinkRequest,
  NLM_F_ACK,
  NLM_F_DUMP_INTR,
  NLMSG_DONE,
  NLMSG_ERROR,
} from './message.ts';

const AF_NETLINK = 16;
const SOCK_RAW = 3;
const SOCK_CLOEXEC = 0o2000000;
/** Which part of the kernel a socket speaks to. */
export const NETLINK = { ROUTE: 0, SOCK_DIAG: 4, XFRM: 6, NETFILTER: 12, GENERIC: 16 } as const;
const BATCH_BEGIN = 16;
const BATCH_END = 17;
const SOCK_NONBLOCK = 0o4000;
const SIOCGIFINDEX = 0x8933;
/** struct ifreq: a name, and then a union that holds the index. */
const IFREQ_BYTES = 40;
const SOL_NETLINK = 270;
const NETLINK_CAP_ACK = 10;
const NETLINK_EXT_ACK = 11;
const EXT_ACK_TEXT = 1;
const NLM_F_ACK_TLVS = 0x200;

const ON = Buffer.from([1, 0, 0, 0]);
/** One for all sockets: replies are read, and copied where they are kept, without a pause. */
const received = Buffer.alloc(64 * 1024);
/** So many requests and their answers fit into the buffers of a socket. */
const BATCH = 64;
const DUMP_ATTEMPTS = 10;
/** Bytes of a dump that are decoded in one step. */
const STEP_BYTES = 64 * 1024;

/** The file descriptor of a netlink socket of the namespace that the thread is in. */
export function openNetlink(protocol: number, flags = 0): number {
  return syscall('socket', AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | flags, protocol);
}

/** One netlink socket of the namespace that the thread is in while it is made. */
export class NetlinkSocket {
  readonly #fd: number;
  #seq = 0;
  #hasWritten = false;

  constructor(protocol: number = NETLINK.ROUTE) {
    // The kernel answers while `send` runs, so a missing answer would never come.
    this.#fd = openNetlink(protocol, SOCK_NONBLOCK);
  }

  /** The index of a device of the socket's namespace, wherever the thread is. Throws ENODEV. */
  indexOf(name: string): number {
    const request = Buffer.alloc(IFREQ_BYTES);
    try {
      if (request.write(name) < IFNAMSIZ) {
        syscall('ioctl', this.#fd, SIOCGIFINDEX, request);
        return request.readInt32LE(IFNAMSIZ);
      }
    } catch (error) {
      if (!isKernelError(error, 'ENODEV')) throw error;
    }
    throw new KernelError('ENODEV', `there is no device ${name}`);
  }

  /**
   * The kernel does the work while the message is sent, on another thread. Rejects with a
   * KernelError that says `what` was refused.
   */
  async request(request: NetlinkRequest, what: string): Promise<void> {
    const seq = ++this.#seq;
    const message = encodeMessage({ ...request, flags: request.flags | NLM_F_ACK }, seq);
    await this.#write(message);
    this.#checkAck(seq, what);
  }

  /**
   * Several requests at once. All are made, whatever becomes of the others; resolves with what went wrong,
   * in their order.
   */
  async requests(
    requests: readonly NetlinkRequest[],
    describe: (index: number) => string,
  ): Promise<(KernelError | undefined)[]> {
    const results: (KernelError | undefined)[] = [];
    for (let at = 0; at < requests.length; at += BATCH) {
      const batch = requests.slice(at, at + BATCH);
      results.push(...(await this.#batch(batch, (index) => describe(at + index))));
    }
    return results;
  }

  async #batch(
    requests: readonly NetlinkRequest[],
    describe: (index: number) => string,
  ): Promise<(KernelError | undefined)[]> {
    const first = this.#seq + 1;
    this.#seq += requests.length;
    // The kernel reports failures unasked, so one acknowledgement marks the end.
    const messages = requests.map((request, index) => {
      const flags = request.flags | (first + index === this.#seq ? NLM_F_ACK : 0);
      return encodeMessage({ ...request, flags }, first + index);
    });
    await this.#write(Buffer.concat(messages));
    const results = Array<KernelError | undefined>(requests.length).fill(undefined);
    for (const reply of this.#replies(first)) {
      if (reply.type !== NLMSG_ERROR) continue;
      results[reply.seq - first] = failureOf(reply, describe(reply.seq - first));
      if (reply.seq === first + requests.length - 1) break;
    }
    return results;
  }

  /** Several requests of nfnetlink that are done together or not at all. */
  async transaction(subsystem: number, requests: readonly NetlinkRequest[], what: string) {
    const edge = (type: number) => ({ type, flags: 0, body: Buffer.from([0, 0, 0, subsystem]) });
    const seq = ++this.#seq;
    const last = requests.length - 1;
    const messages = [
      // A failed commit is reported for this message, before the acknowledgement of the last request.
      encodeMessage(edge(BATCH_BEGIN), seq),
      ...requests.map((request, index) => {
        const flags = request.flags | (index === last ? NLM_F_ACK : 0);
        return encodeMessage({ ...request, flags }, seq);
      }),
      encodeMessage(edge(BATCH_END), 0),
    ];
    await this.#write(Buffer.concat(messages));
    try {
      this.#checkAck(seq, what);
    } catch (error) {
      this.#discardReplies();
      throw error;
    }
  }

  /** The bodies of all replies to a dump request, of one moment unless changes never pause. */
  dump(request: NetlinkRequest, what: string): Buffer[] {
    return unpaced(this.dumpSteps(request, what, (body) => Buffer.from(body)));
  }

  /** Like `dump`, for large results. A body is valid only during `decode`; undefined results are omitted. */
  *dumpSteps<T>(
    request: NetlinkRequest,
    what: string,
    decode: (body: Buffer) => T | undefined,
  ): Steps<T[]> {
    for (let attempt = 1; ; attempt++) {
      const { items, isWhole } = yield* this.#dump(request, what, decode);
      if (isWhole || attempt === DUMP_ATTEMPTS) return items;
    }
  }

  /** The one reply to a question that asks for an acknowledgement too. */
  ask(request: NetlinkRequest, what: string): NetlinkReply {
    const seq = ++this.#seq;
    const message = encodeMessage(request, seq);
    syscall('send', this.#fd, message, message.length, 0);
    let answer: NetlinkReply | undefined;
    for (const reply of this.#replies(seq)) {
      if (reply.type === NLMSG_ERROR) {
        check(reply, what);
        break;
      }
      answer = { ...reply, body: Buffer.from(reply.body) };
    }
    if (!answer) throw new KernelError('EIO', `${what}: no answer`);
    return answer;
  }

  *#dump<T>(
    request: NetlinkRequest,
    what: string,
    decode: (body: Buffer) => T | undefined,
  ): Steps<{ items: T[]; isWhole: boolean }> {
    const seq = ++this.#seq;
    const message = encodeMessage(request, seq);
    syscall('send', this.#fd, message, message.length, 0);
    const items: T[] = [];
    let isWhole = true;
    for (let bytes = 0; ; ) {
      const size = syscall('recv', this.#fd, received, received.length, 0);
      for (const reply of decodeMessages(received.subarray(0, size))) {
        if (reply.seq !== seq) continue;
        if (reply.flags & NLM_F_DUMP_INTR) isWhole = false;
        if (reply.type === NLMSG_DONE) return { items, isWhole };
        if (reply.type === NLMSG_ERROR) check(reply, what);
        const item = decode(reply.body);
        if (item !== undefined) items.push(item);
      }
      bytes += size;
      if (bytes < STEP_BYTES) continue;
      // Only between datagrams, because other sockets use the same buffer.
      bytes = 0;
      yield;
    }
  }

  close(): void {
    closeSync(this.#fd);
  }

  /** After a transaction with deletions, closing waits for an RCU grace period. */
  closeAsync(): Promise<void> {
    return new Promise((resolve) => close(this.#fd, () => resolve()));
  }

  /** Only changes need acknowledgements that explain a failure, and that do not repeat the request. */
  #write(data: Buffer): Promise<number> {
    for (const option of this.#hasWritten ? [] : [NETLINK_CAP_ACK, NETLINK_EXT_ACK])
      syscall('setsockopt', this.#fd, SOL_NETLINK, option, ON, ON.length);
    this.#hasWritten = true;
    return syscallAsync('send', this.#fd, data, data.length, 0);
  }

  /** Each request of a failed transaction may have left an error, and a full queue drops the next answer. */
  #discardReplies(): void {
    for (;;) {
      try {
        syscall('recv', this.#fd, received, received.length, 0);
      } catch (error) {
        if (!isKernelError(error, 'ENOBUFS')) return;
      }
    }
  }

  #checkAck(seq: number, what: string): void {
    for (const reply of this.#replies(seq)) {
      if (reply.type !== NLMSG_ERROR) continue;
      check(reply, what);
      return;
    }
  }

  /** To the requests from number `first` on. */
  *#replies(first: number): Generator<NetlinkReply> {
    for (;;) {
      const size = syscall('recv', this.#fd, received, received.length, 0);
      for (const reply of decodeMessages(received.subarray(0, size))) {
        if (reply.seq >= first) yield reply;
      }
    }
  }
}

/** struct nlmsgerr: a negative errno, the request's header, and the kernel's own words if any. */
function failureOf(reply: NetlinkReply, what: string): KernelError | undefined {
  const errno = -reply.body.readInt32LE(0);
  if (errno === 0) return undefined;
  const code = errnoName(errno);
  const hasText = reply.flags & NLM_F_ACK_TLVS;
  const words = hasText && decodeText(decodeAttributes(reply.body.subarray(20)).get(EXT_ACK_TEXT));
  return new KernelError(code, `${what}: ${code}${words ? ` (${words})` : ''}`);
}

function check(reply: NetlinkReply, what: string): void {
  const failure = failureOf(reply, what);
  if (failure) throw failure;
}
