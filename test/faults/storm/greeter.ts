import { image } from '../../e2e/lab.ts';

/** The port on which greeters listen, TCP and UDP. */
export const GREETER_PORT = 7000;

/**
 * Answers each connection and each datagram with its host name, from one process that forks nothing. As
 * most servers do it binds UDP to 0.0.0.0 and leaves the source address of an answer to the kernel.
 */
const PROGRAM = `
use IO::Socket::INET; use IO::Select;
$SIG{TERM} = sub { exit 0 }; $SIG{PIPE} = 'IGNORE';
open my $file, '<', '/proc/sys/kernel/hostname'; chomp(my $name = <$file>);
my $tcp = IO::Socket::INET->new(Listen => 128, LocalPort => ${GREETER_PORT}, ReuseAddr => 1) or die;
my $udp = IO::Socket::INET->new(Proto => 'udp', LocalPort => ${GREETER_PORT}) or die;
my $both = IO::Select->new($tcp, $udp);
while (1) {
  for my $ready ($both->can_read) {
    if ($ready == $udp) { $udp->recv(my $data, 512); $udp->send($name); }
    elsif (my $client = $tcp->accept) { print $client $name; close $client; }
  }
}`;

/** Debian's own Perl runs it, which each host has; the image needs no more than a shell. */
const START = '/bin/ln -sf usr/lib usr/lib64 /; exec /usr/bin/perl -e "$0"';

/** An image, what to run in it, and what it needs of its host, for `service create` and `run`. */
export const GREETER = {
  image: image('busybox'),
  command: ['/bin/sh', '-c', START, PROGRAM],
  /** A folder of the host, to be mounted at the same place. */
  folder: '/usr',
} as const;
