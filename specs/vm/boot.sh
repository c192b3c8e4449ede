#!/usr/bin/env bash
# Becomes the guest 10.0.0.NUMBER on the bridge "lan". Its disk lasts for the run.
# Usage: boot.sh NUMBER KERNEL-ARGUMENTS [QEMU-OPTION]...
set -euo pipefail
disk=$work/guest$1.qcow2 image=$cache/amd64
[ -e "$disk" ] || qemu-img create -q -f qcow2 -F raw -b "$image/root.img" "$disk"
[ -n "$(ip link show "tap$1" 2> /dev/null)" ] || { ip tuntap add "tap$1" mode tap; ip link set "tap$1" master lan up; }
# The host's own disk need not sync, because only the guest loses power.
# With norandmaps, the processes of a guest share the emulator's translations of their code.
exec qemu-system-x86_64 -accel tcg -cpu Westmere -m 3G -nodefaults -display none -device virtio-rng-pci \
  -serial "file:$work/guest$1.log" -drive "file=$disk,if=virtio,cache=unsafe" \
  -netdev "tap,id=lan,ifname=tap$1,script=no,downscript=no" \
  -device "virtio-net-pci,netdev=lan,romfile=,mac=52:54:00:00:00:$(printf %02x "$1")" \
  -kernel "$image/vmlinuz" -initrd "$image/initrd.img" \
  -append "root=/dev/vda rw console=ttyS0 quiet mitigations=off norandmaps net.ifnames=0 address=10.0.0.$1 $2" \
  "${@:3}"
