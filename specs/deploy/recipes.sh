#!/usr/bin/env bash
# Follows kubeadm.md, patroni.md and proxies.md, command by command, on machines made of Linux namespaces.
# The check "unit" runs install.sh under a real systemd.
# Run it as root on Debian. `.ci/full recipes` installs what it needs.
# Usage: specs/deploy/recipes.sh PROGRAM [kubeadm|patroni|proxies|unit]...    PROGRAM is a published recoverkv.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd) program=$(realpath "$1")
checkout=${here%/specs/*} work=$(mktemp -d)
trap '[ $? -eq 0 ] || "$here/../../.ci/keep" "$work"; rm -rf "$work"' EXIT
shift
[ $# -gt 0 ] || set -- kubeadm patroni proxies unit
chmod 755 "$work"

mkdir "$work"/{contents,bin}
cp -r "${program%/*}" "$work/contents/bin"
rm -f "$work"/contents/bin/*.dbg
cp "$checkout"/{LICENSE,CHANGELOG.md,packaging/recoverkv.service} "$work/contents"
echo "glibc 2.34" > "$work/contents/REQUIREMENTS.txt"
for shell in bash zsh; do "$program" completion $shell > "$work/$shell"; done
"$checkout/packaging/debian/build.sh" "$work/contents" "$work" "$("$program" --version | cut -d+ -f1)" amd64 "$work"

for recipe in "$@"; do
  case $recipe in
    kubeadm) cp -L "$("$checkout/specs/etcd-3.5.sh")"/* $(type -P kubeadm kube-apiserver) "$work/bin" ;;
    proxies) GO111MODULE=off GOPATH=/usr/share/gocode go build -o "$work/bin/callers" "$here/callers.go" ;;
  esac
  # All processes and mounts end with the first process of the PID namespace.
  timeout 900 unshare --net --mount --pid --fork --kill-child --mount-proc "$here/$recipe.sh" "$work" "$checkout"
  rm -rf "$work/machines"
done
