#!/usr/bin/env bash
# fetch-runtimes.sh DIR [SUITE]: puts containerd and runc of another Debian suite (default: forky) into
# DIR/bin, without installing them. Labs and tests use them with SWARM_RUNTIMES=DIR.
set -euo pipefail

[ $# -ge 1 ] || { echo "usage: $0 DIR [SUITE]" >&2; exit 2; }
dir=$(realpath -m "$1") suite=${2:-forky}
root=$dir/$suite

"$(dirname "$0")/debian-suite.sh" "$suite" unpack "$root" \
  containerd runc libc6 libseccomp2 patchelf libstdc++6 libgcc-s1
loader=$(compgen -G "$root/usr/lib/*/ld-linux*" | head -1)
libraries=$(dirname "$loader")

# runc needs its suite's glibc. It executes /proc/self/exe, so a wrapper that calls the loader would not do.
mkdir -p "$dir/bin"
for program in containerd containerd-shim-runc-v2 ctr runc; do
  new=$dir/bin/$program.new
  cp "$(compgen -G "$root/usr/*bin/$program" | head -1)" "$new"
  [[ $(ldd "$new" 2>&1) != *"not found"* ]] ||
    "$loader" --library-path "$libraries" "$root/usr/bin/patchelf" \
      --set-interpreter "$loader" --force-rpath --set-rpath "$libraries" "$new"
  mv "$new" "$dir/bin/$program"
done
"$dir/bin/containerd" --version
"$dir/bin/runc" --version | sed -n 1p
