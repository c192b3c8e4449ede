#!/usr/bin/env bash
# Builds the image with podman in a guest, on Debian without .NET, and runs it.
set -euo pipefail
published=$work patience=600
. "$root/specs/deploy/steps.sh"
. "$here/guests.sh"
cd "$work"

# The files reach the guest as a disk, which is much faster than SSH.
mkdir -p files/context
cp -R "$root/docker" files/context
cp "$cache/amd64/base.tar" files
tar -cf files/program.tar -C "$published" app
mkfs.ext4 -q -d files files.img 1G > /dev/null
tar -xzf "$packages"/*-linux-x64.tar.gz --strip-components=1

kv() { bin/recoverkv "$@" --contact 10.0.0.1:4051 --timeout 120; }
inspect() { on 1 "podman inspect --format '{{$1}}' kv"; }
health_is() { sleep 5; [ "$(inspect .State.Health.Status)" = "$1" ]; }

build() {
  wait_for on 1 true
  on 1 'mount /dev/vdb /mnt; cd /mnt; podman import base.tar base; podman import program.tar program; cd context
    podman build --format docker --pull=never --layers=false --network host -f docker/Dockerfile -t recoverkv \
      --build-arg RUNTIME_IMAGE=localhost/base --build-arg PROGRAM_IMAGE=localhost/program .'
}

start() {
  on 1 "podman run -d --name kv --hostname node1 --read-only --read-only-tmpfs=false --cap-drop all --memory 1g \
    -v data:/data -p 4051:4051 -e RECOVERKV_TLS=off recoverkv node --config /etc/recoverkv/node.conf \
    --name node1 --set 'recoverkv.members=[\"node1@10.0.0.1:4051\"]'"
  wait_for health_is healthy
}

confined() {
  start
  kv put greeting hello
  on 1 podman exec kv ls /app/{LICENSE,THIRD-PARTY-NOTICES.txt}
  [ "$(on 1 ps -o uid:1= -p "$(inspect .State.Pid)")" = 1654 ]
  on 1 podman exec kv cat /proc/mounts | grep -E '^\S+ / \S+ ro,'
  on 1 podman exec kv curl -s 127.0.0.1:14061/metrics \
    | awk '/^recoverkv_memory_quota_bytes/ {quota = $2} END {print quota; exit !(quota > 2^27 && quota < 2^29)}'
}

frozen() {
  on 1 podman kill -s STOP kv
  wait_for health_is unhealthy
  on 1 podman kill -s CONT kv
  wait_for health_is healthy
}

replace() {
  on 1 podman stop --time 60 kv
  [ "$(inspect .State.ExitCode)" = 0 ]
  on 1 podman rm kv
  start
  [ "$(kv get greeting)" = hello ]
}

boot 1 -drive file=files.img,format=raw,if=virtio
check "podman builds the image" build
check "a node serves as user 1654 with a read-only root, and sizes its quota by the memory limit" confined
check "the health check notices a frozen node" frozen
check "it stops gracefully, and a new container continues from the volume" replace
