# shellcheck shell=dash
# The guardian, a shell script that `tg_spawn` makes a subreaper. Orphans, even those that call setsid, become its children.
#
# Its arguments are a scratch folder, a cgroup folder, the cgroup's limit, the limit of open files and the command.
# Descriptor 4 is the lifeline, a pipe that only the node can write to. When the node closes it or dies, the background job kills the
# command. When the command has ended, the guardian kills its own children until none is left. The command runs in the foreground,
# because background jobs ignore SIGINT.
# A cgroup in which the kernel has killed for memory is left for the node to find.
scratch=$1 cgroup=$2 limit=$3 files=$4
shift 4
children() { pids=; read -r pids <"/proc/$$/task/$$/children"; [ -n "$pids" ]; }
trap : HUP INT QUIT TERM USR1 USR2
[ -z "$scratch" ] || mkdir -m 700 "$scratch" 2>&1
if [ -n "$cgroup" ] && mkdir "$cgroup"; then
  echo "$limit" >"$cgroup/memory.max"; echo 0 >"$cgroup/memory.swap.max"; echo 1 >"$cgroup/memory.oom.group"
  echo 1024 >"$cgroup/pids.max"
fi
(
  trap '' HUP TERM USR1 USR2
  read -r self rest </proc/self/stat
  read -r rest <&4
  while children; do
    for pid in $pids; do [ "$pid" = "$self" ] || kill -9 "$pid"; done
    sleep 0.05
  done
  kill -9 0
) >/dev/null 3<&- &
(
  [ -z "$cgroup" ] || echo 0 >"$cgroup/cgroup.procs"
  echo 500 >/proc/self/oom_score_adj
  ulimit -c 0; ulimit -n "$files"
  exec env -i "$@" 2>&1 4<&-
)
status=$?
# shellcheck disable=SC2086 # A list of words.
children && kill -9 $pids
wait
# shellcheck disable=SC2086
while children; do kill -9 $pids; sleep 0.005; done
[ -z "$scratch" ] || rm -rf "$scratch"
[ -z "$cgroup" ] || grep -q '^oom_kill [1-9]' "$cgroup/memory.events" || rmdir "$cgroup"
exit "$status"
