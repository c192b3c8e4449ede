#!/usr/bin/env bash
# Follows deploy.md and backup.md, command by command, on machines made of Linux namespaces. Run it as root on Debian.
# Usage: specs/deploy/run.sh [CHECKOUT [check|archive]]
# CHECKOUT has its packages built already. The default is a new clone of HEAD, with those in the directory PACKAGES if
# that is set.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap '[ $? -eq 0 ] || "$here/../../.ci/keep" "$work"; rm -rf "$work"' EXIT
checkout=$(realpath "${1:-$work/checkout}")
if [ $# -eq 0 ]; then
  git clone --quiet "file://$(git -C "$here" rev-parse --show-toplevel)" "$checkout"
  # The page's first command needs NuGet, so it runs outside the namespaces.
  if [ -n "${PACKAGES-}" ]; then cp -R "$PACKAGES/." "$checkout/artifacts"; else "$checkout/packaging/build.sh"; fi
fi
cache=${XDG_CACHE_HOME:-$HOME/.cache}/recoverkv
PATH=$PATH:$cache/prometheus/usr/bin:$cache/seaweedfs/bin
for program in prometheus weed; do
  type -P $program > /dev/null || { echo "$program is missing; .ci/run installs it" >&2; exit 1; }
done
cp "$(type -P prometheus)" "$work"
"$here/../../.ci/build" "$checkout/specs/RecoverKV.Chaos" -c Release -v quiet
for script in ${2:-check archive}; do
  # All processes and mounts end with the first process of the PID namespace.
  timeout 900 unshare --net --mount --pid --fork --kill-child --mount-proc "$here/$script.sh" "$work" "$checkout"
  rm -rf "$work/machines"
done
