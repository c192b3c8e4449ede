# What run.sh downloads or builds once. Delete its directory in the cache to make it again.

install_programs() {
  local needed=(qemu-system-x86 qemu-system-arm qemu-utils debootstrap cpio e2fsprogs xfsprogs iproute2 openssh-client
    lintian python3 etcd-client curl libfaketime)
  dpkg -s "${needed[@]}" > /dev/null 2>&1 \
    || { apt-get update -qq && apt-get install -y -qq --no-install-recommends "${needed[@]}" > /dev/null; }
}

cached() {
  [ ! -d "$cache/$1" ] || return 0
  echo "making $cache/$1; see $1.log there"
  mkdir -p "$cache" "$work/$1"
  (cd "$work/$1"; "make_$1") > "$cache/$1.log" 2>&1
  mv "$work/$1" "$cache"
}

make_amd64() {
  debootstrap --variant=minbase --include=ca-certificates,curl,eatmydata bookworm tree
  chroot tree apt-get clean
  tar -C tree --exclude ./dev --exclude=./usr/share/{doc,locale,man} -cf base.tar .
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin tree/usr/sbin/policy-rc.d
  DEBIAN_FRONTEND=noninteractive chroot tree eatmydata apt-get install -y --no-install-recommends systemd-sysv udev \
    dbus linux-image-cloud-amd64 zstd iproute2 procps openssh-server podman crun
  chroot tree apt-get clean
  rm -r tree/usr/sbin/policy-rc.d tree/etc/systemd/system/{default,timers}.target.wants tree/var/lib/apt/lists/*
  : > tree/etc/resolv.conf
  echo guest > tree/etc/hostname
  echo '127.0.0.1 localhost guest' > tree/etc/hosts
  ssh-keygen -q -t ed25519 -N '' -f key
  install -D -m 600 key.pub tree/root/.ssh/authorized_keys
  # The address comes from the kernel's command line.
  install /dev/stdin tree/etc/rc.local <<'END'
#!/bin/sh
ip address add "$(grep -oP 'address=\K\S+' /proc/cmdline)/24" dev eth0 && ip link set eth0 up && ip link set lo up
END
  cp -L tree/{vmlinuz,initrd.img} .
  mkfs.ext4 -q -d tree root.img 8G
  rm -rf tree
}

# The packages are only unpacked, because their scripts cannot run on this machine.
make_arm64() {
  debootstrap --arch=arm64 --variant=minbase --download-only --include=libssl3,busybox,linux-image-cloud-arm64 \
    bookworm download
  for package in download/var/cache/apt/archives/*.deb; do dpkg-deb -x "$package" tree; done
  mv tree/boot/vmlinuz-* vmlinuz
  ln -s mawk tree/usr/bin/awk
  rm -rf download tree/lib/modules
}

# The Debian package of the last release.
make_release_0_7_0() {
  mkdir source
  git -C "$root" archive 09bb9e49 | tar -xC source
  RunAnalyzers=false source/packaging/build.sh built
  mv built/*.deb .
  rm -rf source built
}
