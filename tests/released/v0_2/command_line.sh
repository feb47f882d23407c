#!/usr/bin/env bash
# Uses the flags and the JSON of the command line of version 0.2.0.
# MINICLOUD_DATA_DIR names a new cluster of one node, and minicloud is on the PATH.
set -euo pipefail
trap 'echo "line $LINENO failed" >&2' ERR

minicloud network create back
echo -n hunter2 | minicloud secret create password -
minicloud service create --name cache --network back --network egress --secret password redis
minicloud service create --name idle --network egress --replicas 0 hasher
minicloud service update --network-rm egress --label-add tier=back idle

minicloud service ls --format json | jq -e 'map([.name, .replicas_running]) == [["cache", 1], ["idle", 0]]'
minicloud service ps cache --format json | jq -e '.[0] | .name == "cache.1" and .current_state == "running"'
minicloud service inspect idle | jq -e '.[0].spec.labels.tier == "back"'
minicloud node ls --format json | jq -e '.[0] | .status == "ready" and .manager_status == "leader"'
minicloud events --since 1h --until 0s --filter type=secret --format json | jq -e '.name == "password"'

minicloud service rm cache idle
minicloud leave --force
