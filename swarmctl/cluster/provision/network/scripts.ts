/** Stops the listener, if there is one, and prints the IDs of the UDP probes that it received. */
export const COLLECT = `
use Socket;
socket(my $control, AF_UNIX, SOCK_STREAM, 0);
print <$control> if connect($control, pack_sockaddr_un('/run/swarmctl-probe.sock'));
`;

/** Gives the listener the PID of the session's shell, with which it ends. */
export const WITH_SESSION_PID = 'script=$1; shift; exec perl -e "$script" $$ "$@"';

/**
 * Prints the TCP ports that it could bind, and continues in the background. It reads UDP from raw
 * sockets, which see what the firewall accepts even where a VXLAN device holds the port.
 */
export const LISTEN = String.raw`
use Socket qw(:DEFAULT IN6ADDR_ANY IPPROTO_IPV6 IPV6_V6ONLY);
use IO::Handle;
use IO::Select;
my ($session, $name, $token, @ports) = @ARGV;
my $path = '/run/swarmctl-probe.sock';
my (@tcp, @raw, %seen);
for my $family (AF_INET, AF_INET6) {
  my $v6 = $family == AF_INET6;
  socket(my $raw, $family, SOCK_RAW, 17) or $v6 ? next : die "cannot open a raw socket: $!\n";
  # SO_ATTACH_FILTER keeps a busy node's own traffic out; SO_RCVBUFFORCE absorbs bursts.
  my $filter = pack '(SCCL)*', 0x20, 0, 0, $v6 ? 16 : 36, 0x15, 0, 1, unpack('N', 'swmp'), 6, 0, 0, 65535, 6, 0, 0, 0;
  setsockopt($raw, SOL_SOCKET, 26, pack('S x![P] P', 4, $filter));
  setsockopt($raw, SOL_SOCKET, 33, 16 << 20);
  push @raw, $raw;
  for my $port (@ports) {
    socket(my $tcp, $family, SOCK_STREAM, 0);
    setsockopt($tcp, SOL_SOCKET, SO_REUSEADDR, 1);
    setsockopt($tcp, IPPROTO_IPV6, IPV6_V6ONLY, 1) if $v6;
    my $any = $v6 ? pack_sockaddr_in6($port, IN6ADDR_ANY) : pack_sockaddr_in($port, INADDR_ANY);
    bind($tcp, $any) && listen($tcp, 4096) or next;
    print "$port\n" unless $v6;
    push @tcp, $tcp;
  }
}
umask 077;
unlink $path;
socket(my $control, AF_UNIX, SOCK_STREAM, 0);
bind($control, pack_sockaddr_un($path)) && listen($control, 1) or die "$path: $!\n";
$_->blocking(0) for @tcp, @raw, $control;
$0 = $name;
exit if fork // die "fork: $!\n";
open $_, '+<', '/dev/null' for *STDIN, *STDOUT, *STDERR;
$SIG{PIPE} = 'IGNORE';
my ($collector, $is_done);
while (!$is_done && kill(0, $session) && time < $^T + 180) {
  IO::Select->new(@tcp, @raw, $control)->can_read(0.2);
  $is_done = accept($collector, $control);
  for my $raw (@raw) {
    while (sysread $raw, my $packet, 128) { $seen{$1} = 1 if $packet =~ /swmp\Q$token\E (\d+) / }
  }
  for my $tcp (@tcp) {
    # The padding fills whole packets, which an MTU black hole drops.
    while (accept(my $peer, $tcp)) { send($peer, ' ' x 10000 . $token, MSG_DONTWAIT) }
  }
}
close $_ for @tcp;
unlink $path;
print $collector map { "$_\n" } keys %seen if $is_done;
`;

/** Sends the probes on stdin concurrently, and prints the ID and the failure of each failed TCP probe. */
export const SEND = String.raw`
use Socket qw(:DEFAULT inet_pton);
use IO::Handle;
use IO::Select;
my (%pending, @datagrams);
my ($connecting, $reading) = (IO::Select->new, IO::Select->new);
sub address {
  my ($ip, $port) = @_;
  $ip =~ /:/ ? pack_sockaddr_in6($port, inet_pton(AF_INET6, $ip)) : pack_sockaddr_in($port, inet_pton(AF_INET, $ip));
}
sub finish {
  my ($socket, $failure) = @_;
  print "$pending{$socket}{id} $failure\n" if $failure;
  $_->remove($socket) for $connecting, $reading;
  delete $pending{$socket};
}
while (<STDIN>) {
  my ($id, $protocol, $source, $ip, $port, $size, $token) = split;
  my ($family, $headers) = $ip =~ /:/ ? (AF_INET6, 48) : (AF_INET, 28);
  socket(my $socket, $family, $protocol eq 'tcp' ? SOCK_STREAM : SOCK_DGRAM, 0) or print("$id $!\n"), next;
  $socket->blocking(0);
  bind($socket, address($source, 0)) if $source ne '-';
  if ($protocol eq 'udp') {
    # A VXLAN device discards a packet whose header is zero.
    push @datagrams, [$socket, pack('x8 A' . ($size - $headers - 8), "swmp$token $id"), address($ip, $port)];
  } elsif (connect($socket, address($ip, $port)) || $!{EINPROGRESS}) {
    $pending{$socket} = { id => $id, token => $token, reply => '' };
    $connecting->add($socket);
  } else {
    print "$id $!\n";
  }
}
for (1 .. 4) {
  send($_->[0], $_->[1], 0, $_->[2]) for @datagrams;
  select undef, undef, undef, 0.15;
}
my $deadline = time + 5;
while (%pending && time < $deadline) {
  my ($readable, $writable) = IO::Select->select($reading, $connecting, undef, 0.5);
  for my $socket (@$writable) {
    $! = unpack 'i', getsockopt($socket, SOL_SOCKET, SO_ERROR);
    if ($! || $pending{$socket}{token} eq '-') { finish($socket, "$!"); next }
    $connecting->remove($socket);
    $reading->add($socket);
  }
  for my $socket (@$readable) {
    my $probe = $pending{$socket};
    next if sysread($socket, $probe->{reply}, 16384, length $probe->{reply}) && length $probe->{reply} < 16384;
    finish($socket, index($probe->{reply}, $probe->{token}) < 0 && 'another machine answers');
  }
}
finish($_, 'timeout') for $connecting->handles;
finish($_, 'stalled') for $reading->handles;
`;
