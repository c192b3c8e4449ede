#!/usr/bin/env bash
# Prints the directory of etcd 3.5 and its tools in the user's cache. The first call extracts them from Debian 13's
# packages. APT verifies those, and works in a directory of its own, so the system's state does not change.
set -euo pipefail
cache=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/recoverkv/etcd-3.5
if [ ! -x "$cache/etcdutl" ]; then
  # shellcheck disable=SC2016
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  [ -n "$mirror" ] || { echo "APT knows no Debian mirror; run apt-get update" >&2; exit 1; }
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  chmod 755 "$work"
  cd "$work"
  mkdir -p lists/partial "$cache"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" > trixie.list
  options=(-qq -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work" -o "Dir::State::Lists=$work/lists"
    -o "Dir::Cache=$work")
  apt-get "${options[@]}" update >&2
  apt-get "${options[@]}" download etcd-server/trixie etcd-client/trixie >&2
  for package in *.deb; do dpkg-deb --extract "$package" root; done
  mv root/usr/bin/{etcd,etcdctl,etcdutl} "$cache"
fi
echo "$cache"
