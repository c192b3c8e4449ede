# The network of the guests, in the namespaces that run.sh has made. This side is the administrator's machine, with a
# writable copy of the system's directories.
ip link set lo up
ip link add lan address 02:00:00:00:00:01 type bridge
ip link set lan up
ip address add 10.0.0.100/24 dev lan
work=$(mktemp -d -p "$work")
for directory in etc opt usr var; do
  mkdir "$work/$directory"{,.work}
  mount -t overlay overlay /$directory -o "lowerdir=/$directory,upperdir=$work/$directory,workdir=$work/$directory.work"
done
# The package's scripts must not find this machine's systemd.
mount -t tmpfs tmpfs /run
# libfaketime leaves files there that are named by process ids, which repeat in each PID namespace.
mount -t tmpfs tmpfs /dev/shm
mkdir "$work/home"
export HOME=$work/home XDG_CONFIG_HOME=$work/home/.config no_proxy='*'
cat > /etc/ssh/ssh_config <<END
IdentityFile $cache/amd64/key
UserKnownHostsFile $work/known_hosts
StrictHostKeyChecking accept-new
KexAlgorithms curve25519-sha256
BatchMode yes
ConnectTimeout 60
LogLevel ERROR
END

# Runs a shell command as root in the guest 10.0.0.$1.
on() { ssh "root@10.0.0.$1" "set -eo pipefail; ${*:2}"; }

# Write-xor-execute and the optimizing JIT compiler make the emulator translate code again and again.
export emulated="DOTNET_EnableWriteXorExecute=0 DOTNET_TC_CallCounting=0"

boot() { "$here/boot.sh" "$1" "${emulated//DOTNET/systemd.setenv=DOTNET}" "${@:2}" & }
