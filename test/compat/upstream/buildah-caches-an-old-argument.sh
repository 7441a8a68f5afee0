#!/usr/bin/env bash
# buildah 1.28 and 1.39 reuse a cached `ENV V=$V` although the build argument has changed: this prints V=1 twice.
# common/docker/dockerfile/argument-keys.ts works around it. Run as root.
set -euo pipefail

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
storage=(--root "$dir/root" --runroot "$dir/run" --storage-driver vfs)
mkdir "$dir/context"
cat >"$dir/context/Dockerfile" <<'DOCKERFILE'
FROM scratch
COPY Dockerfile /
ARG V
ENV V=$V
DOCKERFILE

for value in 1 2; do
  id=$(buildah "${storage[@]}" build --quiet --layers --build-arg "V=$value" "$dir/context")
  buildah "${storage[@]}" inspect --type image --format '{{println .Docker.Config.Env}}' "$id"
done
