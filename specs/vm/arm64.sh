#!/usr/bin/env bash
# Runs the README's tour with the arm64 tarball, in a guest whose files are all in memory.
set -euo pipefail
cd "$work"
cp -a "$cache/arm64/tree" arm
mkdir -p arm/opt/recoverkv
tar -xzf "$packages"/*-linux-arm64.tar.gz -C arm/opt/recoverkv --strip-components=1
awk '/^## / {mine = /A tour/} /^```/ {code = /sh/; next} mine && code' arm/opt/recoverkv/README.md > arm/tour
echo '127.0.0.1 localhost guest' > arm/etc/hosts
# A command must exit with 0 unless its comment says otherwise, and must print what its comment quotes.
install /dev/stdin arm/init <<'END'
#!/bin/bash
export PATH=/opt/recoverkv/bin:/usr/bin:/bin HOME=/root
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev; mount -t tmpfs tmp /root
busybox ip link set lo up; hostname guest; cd
end() { cat up.log; echo "$1"; busybox poweroff -f; }
mapfile -t lines < /tour
${lines[0]} > up.log 2>&1 < /dev/null &
up=$!
until grep -qs 'cluster ready' up.log; do sleep 1; kill -0 $up || end "not ok - up"; done
for line in "${lines[@]:1}"; do
  echo "\$ $line"
  eval "$line" > output < /dev/null
  code=$? expected=0
  cat output
  [[ $line =~ \#\ exit\ code\ ([0-9]) ]] && expected=${BASH_REMATCH[1]}
  [ $code = $expected ] || end "not ok - exit code $code"
  [[ ! $line =~ \ \#\ [^\"]*\"(.*)\" ]] || grep -qF -- "${BASH_REMATCH[1]}" output || end "not ok - output"
done
kill $up; wait $up || end "not ok - the stop"
end "ok - the tour passes on $(uname -m), with $(wc -l < after.tsv) keys"
END
(cd arm && find . | cpio --quiet -o -H newc) > initrd
# The guest's clock counts instructions, so the tour's default timeouts hold however slow the emulation is.
qemu-system-aarch64 -M virt -cpu cortex-a72 -accel tcg -icount shift=0,sleep=off -m 6G -nodefaults -display none \
  -no-reboot -serial file:arm64.log -kernel "$cache/arm64/vmlinuz" -initrd initrd -append 'quiet panic=-1'
grep -a '^ok - ' arm64.log || { tail -n 60 arm64.log; exit 1; }
