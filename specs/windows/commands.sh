#!/usr/bin/env bash
# Checks what the command line promises on Windows, against a node of its own. It needs script(1), and a private network
# namespace in which Wine's server is running.
# Usage: commands.sh WINE_LAUNCHER RECOVERKV_EXE [CHECK]...
set -u
wine=$(realpath "${1:?usage: $0 WINE_LAUNCHER RECOVERKV_EXE [CHECK]...}") exe=$(realpath "${2:?}")
shift 2
export RECOVERKV_PROFILE=none RECOVERKV_CONTACT=127.0.0.1:4051 KV=Z:${exe//\//\\}

kv() { timeout 180 "$wine" "$exe" --timeout 60 "$@"; }
offline() { timeout 180 "$wine" "$exe" "$@"; }
unix_path() { "$wine" winepath -u "$1" | tr -d '\r'; }
batch() { printf '%s\r\n' '@echo off' "${@:2}" > "$1"; }
equal() { [ "$1" = "$2" ] || { echo "expected <$1>, got <$2>"; return 1; }; }
exits() { local code=0; "${@:2}" || code=$?; equal "$1" $code; }
await() { local end=$((SECONDS + 120)); until "$@"; do [ $SECONDS -lt $end ] || return 1; sleep 0.3; done; }
on_console() { timeout 180 script -qfec "stty cols 200 rows 40; $(printf '%q ' "$wine" "$@")" /dev/null; }

# job.cmd has a child that writes to child.txt, and a descendant without a parent that writes to orphan.txt.
write_job() {
  batch worker.cmd 'for /l %%i in (1,1,150) do (' 'if exist stop exit' 'echo x>>%1' 'ping -n 2 127.0.0.1 >nul' ')'
  batch daemon.cmd 'start /b cmd /c worker.cmd orphan.txt'
  batch job.cmd 'cmd /c daemon.cmd' 'cmd /c worker.cmd child.txt'
}
job_runs() { [ -s child.txt ] && [ -s orphan.txt ]; }
job_is_silent() { rm -f child.txt orphan.txt; sleep 5; [ ! -e child.txt ] && [ ! -e orphan.txt ]; }

check_lost_lock_stops_children() {
  write_job
  kv lock lost --ttl 30 -- cmd /c job.cmd &
  await job_runs
  kv delete --prefix lost
  exits 3 wait $!
  job_is_silent
}

check_killed_lock_stops_children() {
  write_job
  "$wine" "$exe" lock killed --ttl 30 --timeout 60 -- cmd /c job.cmd &
  await job_runs
  kill -KILL $!
  sleep 3
  job_is_silent
}

check_finished_program_may_leave_a_daemon() {
  write_job
  kv lock daemon --ttl 30 -- cmd /c daemon.cmd
  rm -f orphan.txt
  await test -s orphan.txt
  touch stop
}

check_arguments_stay_text() {
  local text='ü "a" & b | %OS% !OS! ^ (5%) \" c\'
  kv lock arguments --ttl 30 -- "$KV" put direct "$text" --timeout 60
  equal "$text" "$(kv get direct)"
  mkdir 'My Tools'
  batch 'My Tools/tool.cmd' '"%KV%" put batch %* --timeout 60' 'exit /b 7'
  WINEPATH="Z:$PWD/My Tools" exits 7 kv lock arguments --ttl 30 -- tool "$text"
  equal "$text" "$(kv get batch)"
  exits 2 kv lock arguments -- tool
}

check_exec_keeps_quotes_and_passes_the_value() {
  mkdir 'My Tools'
  batch 'My Tools/reload.cmd' '"%KV%" put copy-%RECOVERKV_EVENT_KEY% --file - --timeout 60'
  kv watch city --revision 1 --limit 1 --exec 'call "My Tools\reload.cmd"'
  equal Zürich "$(kv get copy-city)"
}

check_watch_ends_with_its_reader() {
  mkfifo pipe
  kv watch city --revision 1 > pipe &
  head -n 1 < pipe | grep city
  kv put city Zürich
  exits 0 wait $!
}

check_console_shows_text_and_keeps_its_code_page() {
  batch show.cmd 'chcp >before' '"%KV%" get city --timeout 60' 'chcp >after'
  on_console cmd /c show.cmd | grep -a Zürich
  grep '[0-9]' before
  cmp before after
}

check_console_reads_text() {
  batch read.cmd 'echo x>ready' '"%KV%" put typed --file - --timeout 60' 'echo x>done'
  { await test -e ready; sleep 5; printf 'Łódź\r\032\r'; await test -e 'done'; } | on_console cmd /c read.cmd
  equal Łódź "$(kv get typed)"
}

check_lines_end_with_LF() {
  { kv status; kv member list; kv put a b --json; offline help; exits 2 offline get; } > out 2>&1
  offline bench counter --contact "$RECOVERKV_CONTACT" --count 10 --warmup 1 >> out 2>&1
  exits 1 grep $'\r' out
}

check_tilde_is_the_home_directory() {
  local home name=${work##*/}.csv
  home=$(unix_path "$("$wine" cmd /c echo %USERPROFILE% | tr -d '\r')")
  echo old > "$home/$name"
  kv dump "~\\$name"
  RECOVERKV_CACERT="~/$name" kv get city 2>&1 | grep 'no BEGIN line'
  mv "$home/$name" .
  grep Zürich "$name"
}

check_misread_path_is_explained() {
  printf '%s\r\n' 'recoverkv { node = a, members = ["a@127.0.0.1:4061"], data = "data\new" }' > node.conf
  offline node --config node.conf 2>&1 | grep 'write a Windows path as'
}

# Wine keeps an access control list as a mode, in which the group has the user's rights.
check_key_is_private() {
  umask 022
  offline archive keygen key
  stat -c %a key | grep '0$'
}

check_backup_through_a_pipe() { kv backup - | offline verify -; }

check_key_space_named_like_a_device() {
  kv space create aux --replicas 1 --quota 16MiB
  kv put k v --space aux
  kv pool backup backup
  offline pool restore backup restored
  ls restored/node1/spaces/_aux.*/journal.db
  await offline archive verify "Z:$work/archive" --all-spaces > verified
  grep aux verified
}

check_data_on_a_share() {
  local server
  server=$(unix_path 'C:\')/../dosdevices/unc/localhost
  mkdir -p "$server"
  ln -sfn "$PWD" "$server/share"
  timeout 180 "$wine" "$exe" up --nodes 1 --port 4071 --data '\\localhost\share\data' &
  trap 'kill -INT $!; wait' EXIT
  kv put k v --contact 127.0.0.1:4071
  kv checkpoint --contact 127.0.0.1:4071
  ls data/node1/reserve
}

exec < /dev/null
work=$(mktemp -d) && cd "$work" || exit 2
timeout 30m "$wine" "$exe" up --nodes 1 --data 'my däta' --set "recoverkv.archive.url=Z:${work//\//\\}\\archive" \
  --set recoverkv.archive.encryption=off > up.log 2>&1 &
node=$!
trap 'kill -INT $node; wait; rm -rf "$work"' EXIT
kv put city Zürich > put.log 2>&1 || { cat put.log up.log; echo "not ok - the node did not start"; exit 1; }
status=0
for check in ${*:-$(compgen -A function check_ | cut -d_ -f2-)}; do
  mkdir "$check"
  # Inside a condition, the shell would ignore -e.
  (set -ex; cd "$check"; "check_$check") >> "$check.log" 2>&1
  if [ $? = 0 ]; then echo "ok - $check"; else tail -n 15 "$check.log"; echo "not ok - $check"; status=1; fi
done
exit $status
