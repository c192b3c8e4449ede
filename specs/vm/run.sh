#!/usr/bin/env bash
# Tests the packages in Debian guests under software emulation. Run it as root on Debian; it installs what it needs.
# Usage: specs/vm/run.sh [CHECK]...    CHECK is lintian, systemd, container, arm64 or power-cuts (default: all).
# It builds the packages into artifacts/, unless PACKAGES names a directory that has them.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(realpath "$here/../..")
cache=${XDG_CACHE_HOME:-$HOME/.cache}/recoverkv/vm
packages=$(realpath "${PACKAGES:-$root/artifacts}")
work=$(mktemp -d)
trap '[ $? -eq 0 ] || "$root/.ci/keep" "$work"; [ -n "${KEEP-}" ] && echo "kept $work" || rm -rf "$work"' EXIT
export here root cache packages work
. "$here/images.sh"

# The guests get a network of their own, without a route. All processes end with the first of the PID namespace.
isolated() { timeout 3h unshare --net --mount --pid --fork --kill-child --mount-proc "$@"; }

check_lintian() {
  lintian --fail-on none "$packages"/*_amd64.deb > "$work/lintian" 2>&1
  # The libraries of .NET and SQLite are bundled as their makers build them.
  local bundled='(embedded-library|unstripped-binary-or-object|custom-library-search-path) .*recoverkv/bin/'
  if grep '^E:' "$work/lintian" | grep -Ev "$bundled"; then return 1; fi
  echo "ok - lintian has no errors but $(grep -c '^E:' "$work/lintian" || true) of the bundled runtime"
}

check_systemd() { cached amd64; cached release_0_7_0; isolated "$here/systemd.sh"; }

check_container() {
  cached amd64
  # The Dockerfile's own command. The guest could not restore packages.
  (cd "$root" && sed -n "/^RUN packaging/{s/^RUN //; s| /app| $work/app|g; p}" docker/Dockerfile | sh)
  isolated "$here/container.sh"
}

check_arm64() {
  cached arm64
  if [ -z "${PACKAGES-}" ]; then
    apt-get install -y -qq --no-install-recommends clang gcc-aarch64-linux-gnu libc6-dev-arm64-cross
    "$root/packaging/build.sh" "$packages" linux-arm64
  fi
  isolated "$here/arm64.sh"
}

check_power-cuts() { cached amd64; isolated "$here/power-cuts.sh"; }

[ $# -gt 0 ] || set -- lintian systemd container arm64 power-cuts
for check; do declare -F "check_$check" > /dev/null || { echo "unknown check: $check" >&2; exit 2; }; done
install_programs
[ -n "${PACKAGES-}" ] || "$root/packaging/build.sh" "$packages"
for check; do "check_$check"; done
