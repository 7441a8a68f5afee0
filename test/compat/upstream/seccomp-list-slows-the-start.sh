#!/usr/bin/env bash
# runc 1.1.5 with libseccomp 2.5.4 (Debian 12): the usual list of allowed system calls makes the start of a container
# a third more expensive.
#
# Guess: 400 names in a profile are compiled to a filter in a millisecond or so, which nobody sees beside the start of
#        a container.
# Seen:  `runc run` needs 42 ms of processor time without a profile, and 57 ms with a list as engines have it. More than half
#        of the difference is for the calls of 32-bit programs.
# So:    who starts containers by the dozen pays for the profile each time. A short list of forbidden calls costs 2 ms, but
#        allows whatever kernels add later.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download runc=1.1.5+ds1-1+deb12u1 golang-github-containers-common=0.50.1+ds1-4 \
  busybox-static=1:1.35.0-4+deb12u1+b1 >/dev/null
for package in ./*.deb; do dpkg -x "$package" .; done
mkdir -p bundle/rootfs
cp bin/busybox bundle/rootfs/true
cd bundle
../usr/sbin/runc spec

cat >measure.py <<'PYTHON'
import json, os, resource, statistics, subprocess

ROUNDS = 15
spec = json.load(open('config.json'))
spec['process'].update(terminal=False, args=['/true'])
rules = json.load(open('../usr/share/containers/seccomp.json'))['syscalls']
# Those of a container without further capabilities.
plain = [rule for rule in rules if not (rule.get('includes') or {}).get('caps')
         and not (rule.get('includes') or {}).get('arches') and rule['action'] == 'SCMP_ACT_ALLOW']
profile = {
    'defaultAction': 'SCMP_ACT_ERRNO',
    'architectures': ['SCMP_ARCH_X86_64', 'SCMP_ARCH_X86'],
    'syscalls': [{key: rule[key] for key in ('names', 'action', 'args') if rule.get(key)} for rule in plain]
    + [{'names': ['arch_prctl'], 'action': 'SCMP_ACT_ALLOW'}],
}

def used():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime

def start(seccomp):
    spec['linux'].pop('seccomp', None)
    if seccomp:
        spec['linux']['seccomp'] = seccomp
    json.dump(spec, open('config.json', 'w'))
    before = used()
    subprocess.run(['../usr/sbin/runc', 'run', f'finding-{os.getpid()}'], check=True)
    return used() - before

times = [(start(None), start(profile)) for _ in range(ROUNDS)]
without, filtered = (statistics.median(column) for column in zip(*times))
print(f'{sum(len(rule["names"]) for rule in profile["syscalls"])} names, '
      f'{without * 1000:.0f} ms without the profile, {filtered * 1000:.0f} ms with it')
assert filtered > 1.2 * without, 'the profile costs little now'
PYTHON
python3 measure.py
echo "as seen before: the profile takes more than a fifth of what the rest of the start takes"
