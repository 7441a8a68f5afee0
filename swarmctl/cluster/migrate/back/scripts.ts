// The shell scripts that change files at the source. They delete only their own staging directory.
// Their arguments are the mounts of the data and of its parent directory, the data's name there, and a suffix.

export const INCOMING = '.swarmctl-incoming';
export const REPLACED = '.swarmctl-replaced-';

/** As from a shell that cannot find a command. */
export const LACKS_TOOLS = 127;

const PRELUDE = `set -eu
data=$1 parent=$2 name=$3 suffix=$4
if [ -d "$data" ]; then incoming=$data/${INCOMING}; else incoming=$parent/$name${INCOMING}; fi
`;

/** Checks that the swap can work, and removes what an interrupted run staged. Prints where to stage. */
const PREPARE_SCRIPT = `${PRELUDE}
for tool in cat chmod chown cp grep mkdir mv rm stat sync touch; do command -v $tool >/dev/null || exit ${LACKS_TOOLS}; done
if grep -qF " $data/" /proc/mounts; then echo 'a filesystem is mounted below it: unmount that'; exit 1; fi
rm -rf "$incoming"
echo "$incoming"`;

/** Keeps the data's inode, which running readers have mounted. Prints where the old files are, relative to the parent. */
const SWAP_SCRIPT = `${PRELUDE}
[ -d "$incoming" ]
kept=$name$suffix
# Only what differs, since some filesystems refuse both.
copy_owner_and_mode() {
  [ "$(stat -c %u:%g "$1")" = "$(stat -c %u:%g "$data")" ] || chown "$(stat -c %u:%g "$1")" "$data"
  [ "$(stat -c %a "$1")" = "$(stat -c %a "$data")" ] || chmod "00$(stat -c %a "$1")" "$data"
}
if [ -d "$data" ]; then
  aside=$parent/$kept
  # Within one mount, a move is a rename.
  if [ "$(stat -c %d "$parent")" != "$(stat -c %d "$data")" ]; then kept=$name/$suffix aside=$data/$suffix
  elif [ "$parent/$name" -ef "$data" ]; then data=$parent/$name incoming=$parent/$name/${INCOMING}; fi
  move() {
    for file in "$1"/* "$1"/.[!.]* "$1"/..?*; do
      if [ "$file" = "$incoming" ] || [ "$file" = "$aside" ]; then continue; fi
      if [ -e "$file" ] || [ -L "$file" ]; then mv "$file" "$2/"; fi
    done
  }
  mkdir -m 700 "$aside"
  move "$data" "$aside"
  move "$incoming" "$data"
  copy_owner_and_mode "$incoming"
else
  [ -f "$incoming/$name" ]
  cp -p "$data" "$parent/$kept"
  cat "$incoming/$name" >"$data"
  copy_owner_and_mode "$incoming/$name"
  touch -r "$incoming/$name" "$data"
fi
rm -r "$incoming"
sync -f "$data" 2>/dev/null || sync
echo "$kept"`;

export const PREPARE = ['/bin/sh', '-c', PREPARE_SCRIPT, 'prepare'] as const;
export const SWAP = ['/bin/sh', '-c', SWAP_SCRIPT, 'swap'] as const;
