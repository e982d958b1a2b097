#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Installs, upgrades and removes /trial/dyno.deb. It changes the system that it runs in, so
# scripts/test_packages runs it in a throwaway tree: first bare, then booted with systemd.
set -eEuo pipefail
[ -f /trial/dyno.deb ] || { echo "expected to be run by scripts/test_packages" >&2 && exit 2; }
trap 'echo "debian_package: FAILED at line $LINENO: $BASH_COMMAND"; show_log' ERR
config=/etc/dyno/dyno.toml

# Prints the last line of the reply.
call() (
  exec 3<>/dev/tcp/127.0.0.1/6379
  printf '%s\r\nQUIT\r\n' "$*" >&3
  tr -d '\r' <&3 | tail -n 2 | sed -n 1p
)

if [ -d /run/systemd/system ]; then
  start() { systemctl start dyno; }
  stop() { systemctl stop dyno && [ "$(property ExecMainStatus)" = 0 ]; }
  server_pid() { property MainPID; }
  show_log() { journalctl --no-pager -n 30 -u dyno; }
  property() { systemctl show --value -p "$1" dyno; }
else
  start() {
    setpriv --reuid dyno --regid dyno --clear-groups dyno-server --config $config 2>/trial/log &
    pid=$!
    timeout 60 sh -c 'until grep -qs "ready to accept" /trial/log; do sleep 0.1; done'
  }
  stop() { kill "$pid" && wait "$pid" && rm /trial/log; }
  server_pid() { echo "$pid"; }
  show_log() { cat /trial/log; }
fi

echo "debian_package: install"
dpkg -i /trial/dyno.deb
if [ -d /run/systemd/system ]; then
  systemctl is-enabled dyno
  [ "$(property ActiveState) $(property StatusText)" = "active serving" ]
else
  start
fi
[ "$(stat -c %U "/proc/$(server_pid)")" = dyno ]
[ "$(stat -c '%U %a' $config /var/lib/dyno | xargs)" = "dyno 640 dyno 750" ]
ls /usr/share/man/man1/dyno-{server,bench}.1.gz /usr/share/man/man5/dyno.toml.5.gz \
  /usr/share/bash-completion/completions/dyno-{server,bench}
[ "$(call SET kept value)" = +OK ]
[ "$(call EVAL "'return cjson.encode({7})'" 0)" = '[7]' ]
[ "$(call SAVE)" = +OK ]
[ "$(call CONFIG SET maxmemory 123mb)$(call CONFIG REWRITE)" = +OK+OK ]

echo "debian_package: upgrade"
before=$(server_pid)
dpkg -i /trial/dyno-next.deb
[ "$(server_pid)" = "$before" ]
stop
start
[ "$(call GET kept) $(call CONFIG GET maxmemory)" = "value $((123 << 20))" ]

if [ -d /run/systemd/system ]; then
  echo "debian_package: a crash, a wrong setting, and a start that takes long"
  kill -KILL "$(server_pid)"
  timeout 60 sh -c 'until systemctl show -p NRestarts dyno | grep -q =1; do sleep 1; done'
  start
  [ "$(call GET kept)" = value ]
  stop
  dropin=/run/systemd/system/dyno.service.d
  mkdir $dropin
  printf '[Service]\nEnvironment=DYNO_MEMORY_MAXMEMORY=much\n' >$dropin/trial.conf
  systemctl daemon-reload
  start || true
  [ "$(property ActiveState) $(property ExecMainStatus)" = "failed 2" ]
  # A node keeps loading for as long as a replica with data refuses it.
  dyno-server --client-listen 127.0.0.1:7000 --admin-listen '' --peer-listen 127.0.0.1:8102 \
    --ring-cluster other --ring-rack rack2 --ring-seeds 127.0.0.1:8101:rack1:dc1:0 2>/trial/log &
  stranger=$!
  timeout 60 sh -c 'until grep -qs "to=.NORMAL" /trial/log; do sleep 1; done'
  printf '%s\n' '[Service]' TimeoutStartSec=10 Environment=DYNO_STORAGE_PATH=/var/lib/dyno/ring \
    Environment=DYNO_RING_SEEDS=127.0.0.1:8102:rack2:dc1:0 >$dropin/trial.conf
  systemctl daemon-reload
  systemctl start --no-block dyno
  sleep 15
  [ "$(property SubState) $(property StatusText)" = "start waiting for the ring, in state LOADING" ]
  [ "$(property NRestarts)" = 0 ]
  stop
  kill $stranger
  rm -r $dropin
  systemctl daemon-reload
  start
else
  stop
fi

echo "debian_package: remove, purge, and install again"
dpkg --remove dyno
[ ! -e /usr/bin/dyno-server ]
[ -z "$(call PING 2>/dev/null || true)" ]
grep -q 123mb $config
dpkg --purge dyno
[ ! -e /etc/dyno ]
dpkg -i /trial/dyno.deb
start
[ "$(call GET kept) $(call CONFIG GET maxmemory)" = "value 0" ]
stop
dpkg --purge dyno
rm -r /var/lib/dyno
echo "debian_package: ok"
