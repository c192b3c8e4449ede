#!/usr/bin/env bash
# Runs the tour with the arm64 tarball, in a guest whose files are all in memory.
set -euo pipefail
cd "$work"
cp -a "$cache/arm64/tree" arm
mkdir -p arm/opt/recoverkv
tar -xzf "$packages"/*-linux-arm64.tar.gz -C arm/opt/recoverkv --strip-components=1
# About 10,000 lines, twenty times what the load has in flight. The tour fails if the load ends before the kill.
mkdir arm/clone
git -C "$root" archive HEAD docs/tour.md specs/tour RecoverKV.Actors/Protocol | tar -x -C arm/clone
echo '127.0.0.1 localhost guest' > arm/etc/hosts
install /dev/stdin arm/init <<'END'
#!/bin/bash
export PATH=/opt/recoverkv/bin:/usr/bin:/bin HOME=/root
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev; mount -t tmpfs tmp /root
busybox ip link set lo up; hostname guest; cd /clone
specs/tour/run.sh < /dev/null
busybox poweroff -f
END
(cd arm && find . | cpio --quiet -o -H newc) > initrd
# The guest's clock counts instructions, so the tour's default timeouts hold however slow the emulation is.
qemu-system-aarch64 -M virt -cpu cortex-a72 -accel tcg -icount shift=0,sleep=off -m 6G -nodefaults -display none \
  -no-reboot -serial file:arm64.log -kernel "$cache/arm64/vmlinuz" -initrd initrd -append 'quiet panic=-1'
grep -a '^ok - ' arm64.log || { tail -n 60 arm64.log; exit 1; }
