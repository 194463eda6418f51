#!/bin/sh
# Runs inside of a container and prints what it can see, in sections. observations.py reads them.
echo "== status"
grep -E '^(Umask|Uid|Gid|Groups|Cap|NoNewPrivs|Seccomp:|SigBlk|SigIgn)' /proc/self/status
echo "== file-capability"
/cap/busybox grep CapEff /proc/self/status 2>/dev/null || echo "CapEff: refused"
echo "== limits"
cat /proc/self/limits
echo "== process"
echo "first: $((${PROBE_PID:-0} == 1))"
echo "arguments: $*"
echo "== mounts"
cat /proc/self/mountinfo
echo "== files"
stat -c '%n: %F %a %u %g' / . /tmp /data /data/* /etc/hosts /etc/hostname /etc/resolv.conf /dev /dev/* 2>/dev/null
find /v /var/run/secrets ! -type l -exec stat -c '%n: %F %a %u %g' {} + 2>/dev/null
echo "== settings"
cd /proc/sys && grep -H . kernel/hostname kernel/shm_rmid_forced net/ipv4/ip_unprivileged_port_start \
  net/ipv4/ping_group_range net/ipv4/tcp_syncookies net/ipv4/conf/all/src_valid_mark /proc/self/oom_score_adj
cd /sys/fs/cgroup && grep -sH . memory/memory.limit_in_bytes cpu/cpu.shares cpu/cpu.cfs_quota_us memory.max cpu.max
echo "== contents"
grep -sHn '' /etc/hosts /etc/hostname /etc/resolv.conf /v/*/a /v/*/a.new /v/*/deep/b /data/seed
echo "== environment"
env
echo "== writable"
for path in / /tmp /data /dev/shm /etc/hosts /etc/hostname /etc/resolv.conf /dev/termination-log /v/*; do
  if [ -d "$path" ]; then file=$path/.probe; else file=$path; fi
  [ -e "$path" ] || continue
  if true 2>/dev/null >>"$file"; then echo "$path: yes"; else echo "$path: no"; fi
done
echo "== end"
