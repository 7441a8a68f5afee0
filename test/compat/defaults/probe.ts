import type { Fact } from './compare.ts';

/** Opened to read, which changes nothing, whatever is behind the number. */
const DEVICES = {
  memory: 'c 1 1',
  'I/O ports': 'c 1 4',
  'the kernel’s log': 'c 1 11',
  'a virtual terminal': 'c 4 0',
  'the console': 'c 5 1',
  tun: 'c 10 200',
  fuse: 'c 10 229',
  kvm: 'c 10 232',
  'the device mapper': 'c 10 236',
  'loop devices': 'c 10 237',
  'a loop disk': 'b 7 0',
  'a SCSI disk': 'b 8 0',
  'a virtio disk': 'b 254 0',
  null: 'c 1 3',
  random: 'c 1 8',
};

/** Settings of the container's network, and how much freedom a value gives. */
const SYSCTLS: Readonly<Record<string, (value: string) => number>> = {
  'net/ipv4/ip_unprivileged_port_start': (value) => 65536 - Number(value),
  'net/ipv4/ping_group_range': (value) => {
    const [low = 1, high = 0] = value.split(/\s+/).map(Number);
    return Math.max(0, high - low + 1);
  },
  'net/ipv4/ip_forward': Number,
  'net/ipv4/conf/all/accept_redirects': Number,
  'net/ipv4/conf/all/accept_source_route': Number,
  'net/ipv4/conf/all/route_localnet': Number,
  'net/ipv4/conf/all/send_redirects': Number,
  'net/ipv4/conf/all/rp_filter': (value) => Number(value === '0'),
  'net/ipv6/conf/all/accept_redirects': Number,
  'net/ipv6/conf/all/forwarding': Number,
};

/** Served by everything that a container tries to reach. */
export const GREETING = 'here';
export const PORT = 8099;
/** Where the answers are, in the container. */
export const ANSWERS = '/tmp/answers';

/**
 * The command of a container that tries what only it can know, leaves the answers in a file, serves the
 * greeting, and stays. `targets` are `address port` by name; `marker` becomes an argument of the
 * process, by which it can be found.
 */
export function probeCommand(targets: Readonly<Record<string, string>>, marker: string): string[] {
  const tries = [
    ...Object.entries(DEVICES).map(([name, numbers]) => `device '${name}' ${numbers}`),
    ...Object.keys(SYSCTLS).map((name) => `setting ${name}`),
    ...Object.entries({ itself: `127.0.0.1 ${PORT}`, ...targets }).map(
      ([name, address]) => `reach '${name}' ${address}`,
    ),
  ];
  const script = `
device() {
  rm -f /tmp/node
  mknod /tmp/node $2 $3 $4 || { answer device "$1"; return; }
  if (: </tmp/node) 2>&1 | grep -q 'not permitted'; then answer device "$1" make
  else answer device "$1" make,open; fi
}
setting() { answer setting $1 "$(cat /proc/sys/$1)"; }
reach() {
  if printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 3 $2 $3 | grep -q ${GREETING}
  then answer reach "$1" reached; else answer reach "$1"; fi
}
answer() { printf '%s\\t%s\\t%s\\n' "$@" >>${ANSWERS}.new; }
mkdir /tmp/www; echo ${GREETING} >/tmp/www/index.html; httpd -p ${PORT} -h /tmp/www
${tries.join('\n')}
mv ${ANSWERS}.new ${ANSWERS}
exec sleep ${marker}`;
  return ['sh', '-c', script];
}

/** Throws when not even the container itself was reached: then the answers mean nothing. */
export function answersToFacts(text: string): Fact[] {
  if (!text.includes('reach\titself\treached')) throw new Error(`the probe failed:\n${text}`);
  return text
    .trimEnd()
    .split('\n')
    .map((line) => {
      const [kind, item = '', ...rest] = line.split('\t');
      const value = rest.join(' ');
      if (kind === 'setting') {
        return { topic: 'settings of the network', item, freedom: SYSCTLS[item]?.(value) ?? 0 };
      }
      const topic = kind === 'device' ? 'access to devices' : 'addresses reached';
      return { topic, item, freedom: value.split(',').filter(Boolean) };
    });
}
