#!/usr/bin/env bash
# Uses the flags and the JSON of the command line of version 0.3.0.
# MINICLOUD_DATA_DIR names a new cluster of one node, and minicloud is on the PATH.
set -euo pipefail
trap 'echo "line $LINENO failed" >&2' ERR

json() { minicloud "$@" --format json; }

minicloud network create back
minicloud volume create data
echo -n hunter2 | minicloud secret create password -
echo -n a=1 | minicloud config create settings -
minicloud service create --name cache --network back --egress none --env LEVEL=debug --limit-memory 64m \
    --mount source=data,target=/data,size=1g --secret password --config settings redis

json version | jq -e 'type == "object"'
json info | jq -e '.role == "manager" and .nodes_ready == 1 and .services == 1'
json node ls | jq -e '.[0] | .status == "ready" and .availability == "active" and .manager_status == "leader"'
json service ls | jq -e '.[0] | .name == "cache" and .mode == "replicated" and .replicas_running == 1'
json service ps cache | jq -e '.[0] | .name == "cache.1" and .slot == 1 and .current_state == "running"'
json network ls | jq -e 'any(.name == "back" and .driver == "overlay")'
json volume ls | jq -e '.[0] | .name == "data" and .size_bytes == 1073741824'
json secret ls | jq -e '.[0] | .name == "password" and .size_bytes == 7'
json images | jq -e 'any(.name == "redis" and .bundled)'
json cert ls | jq -e '. == []'
json events --since 1h --until 0s --filter type=config | jq -e '.type == "config" and .action == "created"'

minicloud service inspect cache | jq -e '.[0] | .spec.task.env.LEVEL == "debug" and .vips[0].network == "back"'
minicloud service inspect cache | jq -e '.[0].spec.task.resources.limit_memory_bytes == 67108864'
minicloud config inspect settings | jq -e '.[0] | (.data | @base64d) == "a=1" and .services == ["cache"]'
minicloud node inspect self | jq -e '.[0].tasks_running == 1'

minicloud service rm cache
minicloud leave --force
