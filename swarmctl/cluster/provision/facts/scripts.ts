// These scripts print one fact per line, as a key and its words. They run before anything is
// installed, so they use only Debian's essential packages: there may be no `ip`, `ss` or `ps`.

/** Plain POSIX, so that it also identifies an unsupported system. */
export const SYSTEM = `
exec 2>/dev/null
[ ! -r /etc/os-release ] || . /etc/os-release
echo "os $ID"
echo "os-like $ID_LIKE"
echo "os-version $VERSION_ID"
echo "os-name $PRETTY_NAME"
echo "kernel $(uname -sr)"
echo "hostname $(uname -n)"
echo "architecture $(dpkg --print-architecture || uname -m)"
echo "machine-id $(cat /etc/machine-id)"
echo "instance $(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/net)"
echo "groups $(id -Gn -- "$1")"
echo "package $(dpkg-query -W -f '\${db:Status-Status} \${Version}' swarm-ts)"
for program in apt-get perl buildah swarmd; do
  command -v $program >/dev/null && echo "has $program"
done
[ -d /run/systemd/system ] && echo has systemd
[ -e /var/lib/swarm/swarm/node.json ] && echo has membership
systemctl is-active -q swarmd && echo has daemon
systemctl is-enabled -q swarmd && echo has daemon-at-boot
flock -n 9 9</run/swarm-ts-install.lock || [ ! -e /run/swarm-ts-install.lock ] || echo has installer
for process in /proc/[0-9]*; do
  read -r name <$process/comm && [ "$name" = dockerd ] &&
    [ "$(readlink $process/ns/net)" = "$(readlink /proc/self/ns/net)" ] && echo has dockerd
done
systemctl is-enabled -q docker && [ -e /var/lib/docker/swarm/docker-state.json ] && echo has docker-swarm-at-boot
for directory in /usr "$(ls -d /var/lib/swarm || echo /var/lib)"; do
  df -Pk "$directory" | { read -r _; read -r _ _ _ free _ && echo "disk $directory $free"; }
done
echo "memory $(sed -n 's/^MemTotal: *//p' /proc/meminfo)"
echo cgroups $(cat /sys/fs/cgroup/cgroup.controllers || ls /sys/fs/cgroup)
grep -qw overlay /proc/filesystems || modprobe -qn overlay || echo missing overlay
exit 0
`;

/** Global addresses from an RTM_GETADDR dump, and listening sockets with their processes. */
export const NETWORK = String.raw`
use Socket qw(:DEFAULT inet_ntop);
sub lines { open(my $file, '<', $_[0]) or return; map { chomp; $_ } <$file> }
sub dump_table {
  my ($type, $header, $visit) = @_;
  socket(my $netlink, 16, SOCK_RAW, 0) or die "netlink: $!\n";
  send($netlink, pack("LSSLL x$header", 16 + $header, $type, 0x301, 1, 0), 0);
  while (sysread $netlink, my $data, 65536) {
    while (length $data) {
      my ($length, $kind) = unpack 'LS', $data;
      return if $kind < 16;
      my ($head, $rest) = unpack "x16 a$header a*", substr($data, 0, ($length + 3) & ~3, '');
      my %attributes;
      while (length $rest) {
        my ($size, $key) = unpack 'SS', $rest;
        $attributes{$key} = substr(substr($rest, 0, ($size + 3) & ~3, ''), 4, $size - 4);
      }
      $visit->($head, %attributes);
    }
  }
}
my (%links, %owners);
dump_table(18, 16, sub {
  my ($head, %a) = @_;
  my ($index, $flags) = unpack 'x4 lL', $head;
  $links{$index} = unpack('Z*', $a{3}) . ' ' . unpack('L', $a{4}) if $flags & 1;
});
dump_table(22, 8, sub {
  my ($head, %a) = @_;
  my ($family, $prefix, $flags, $scope, $index) = unpack 'CCCCL', $head;
  # Skips temporary, duplicate and deprecated IPv6 addresses.
  return unless $family == AF_INET || $family == AF_INET6 && !($flags & 0x29);
  return unless $scope < 253 && $links{$index};
  print 'address ', inet_ntop($family, $a{2} // $a{1}), " $prefix $links{$index}\n";
});
for my $fd (glob '/proc/[0-9]*/fd/*') {
  $owners{$1} = (split '/', $fd)[2] if readlink($fd) =~ /^socket:\[(\d+)/;
}
for my $protocol ('tcp', 'udp') {
  for (map { lines("/proc/net/$protocol$_") } '', 6) {
    my ($local, $state, $inode) = (split)[1, 3, 9];
    next unless $state eq ($protocol eq 'tcp' ? '0A' : '07');
    my ($name) = $owners{$inode} ? lines("/proc/$owners{$inode}/comm") : ();
    my ($words, $port) = split ':', $local;
    my $ip = inet_ntop(length $words > 8 ? AF_INET6 : AF_INET, pack 'L*', map hex, $words =~ /.{8}/g);
    print "listener $protocol ", hex $port, ' ', $ip =~ s/^::ffff:(?=.*\.)//r, " $name\n";
  }
}
`;

export const IN_NEW_NAMESPACE = `
if unshare -n true; then unshare -n perl -e "$1"; else echo missing namespaces; fi
`;

/** Asks the kernel itself, because module lists are absent or wrong in containers. */
export const KERNEL = String.raw`
use Errno;
sub errno_of {
  my ($protocol, $type, $flags, $body) = @_;
  socket(my $netlink, 16, 3, $protocol) or return $! + 0;
  send($netlink, pack('LSSLL', 16 + length $body, $type, $flags, 1, 0) . $body, 0);
  sysread $netlink, my $reply, 8192;
  my ($kind, $code) = unpack 'x4 S x10 l', $reply;
  $kind == 2 ? -$code : 0;
}
for my $kind (qw(bridge veth vxlan)) {
  # RTM_NEWLINK with only IFLA_INFO_KIND.
  my $errno = errno_of(0, 16, 0x605, pack('x16 SS SS a8', 16, 18, 12, 1, $kind));
  print "missing $kind\n" if $errno == Errno::EOPNOTSUPP;
}
# NFT_MSG_GETGEN and IPCTNL_MSG_CT_GET_STATS.
print "missing nf_tables\n" if errno_of(12, 0xa10, 5, pack('x4'));
print "missing nf_conntrack_netlink\n" if errno_of(12, 0x105, 5, pack('x4'));
# CTRL_CMD_GETFAMILY, as the daemon asks.
print "has wireguard\n" unless errno_of(16, 16, 5, pack('CCx2 SS a12', 3, 1, 14, 2, 'wireguard'));
`;
