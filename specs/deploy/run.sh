#!/usr/bin/env bash
# Follows docs/operate/deploy.md, command by command, on machines made of Linux namespaces. Run it as root on Debian.
# Usage: specs/deploy/run.sh [CHECKOUT]    CHECKOUT has its packages built already (default: a new clone of HEAD).
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
checkout=$(realpath "${1:-$work/checkout}")
if [ $# -eq 0 ]; then
  git clone --quiet "file://$(git -C "$here" rev-parse --show-toplevel)" "$checkout"
  # The page's first command needs NuGet, so it runs outside the namespaces.
  (cd "$checkout" && packaging/build.sh)
fi
prometheus=$(PATH=$PATH:${XDG_CACHE_HOME:-$HOME/.cache}/recoverkv/prometheus/usr/bin type -P prometheus) \
  || { echo "prometheus is missing; .ci/run installs it" >&2; exit 1; }
cp "$prometheus" "$work"
# All processes and mounts end with the first process of the PID namespace.
timeout 900 unshare --net --mount --pid --fork --kill-child --mount-proc "$here/check.sh" "$work" "$checkout"
