#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Fails if the ring has members beyond the first REPLICAS pods of each rack, which Helm is about to
# remove. Whether a pod is ready does not tell: one that joins or restarts has keys too.
#
# Arguments: REPLICAS DOMAIN STATEFULSET...
set -euf
replicas=$1 domain=$2
shift 2

refuse() {
  echo "replicas: $replicas $1" >&2
  exit 1
}

# The page /ring of a node that is ready, and so knows the members.
ring_at() {
  timeout 10 dyno-ready "$1" >/dev/null || return
  # shellcheck disable=SC2016
  timeout 10 bash -ec 'exec 3<>"/dev/tcp/$0/9121"
    printf "GET /ring HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n" >&3
    cat <&3' "$1"
}

for set in "$@"; do
  ring=$(ring_at "$set-0.$domain") || continue
  [[ $ring == *" $set-0.$domain:8101 "* ]] || continue
  going=
  for word in $ring; do
    if [[ $word =~ ^(.*-([0-9]+))\."$domain":8101$ ]] && ((BASH_REMATCH[2] >= replicas)); then
      going+=" ${BASH_REMATCH[1]}"
    fi
  done
  [ -z "$going" ] || refuse "would remove members of the ring:$going. First send them RING LEAVE"
  exit 0
done

# A ring that is down may need a rollback to start again. That is safe if it removes no pod.
unknown="may remove members of the ring, and no rack's first pod is ready to tell. --no-hooks skips this check"
getent ahosts "$domain" >/dev/null || refuse "$unknown"
for set in "$@"; do
  if getent ahosts "$set-$replicas.$domain" >/dev/null; then refuse "$unknown"; fi
done
