#!/usr/bin/env bash
# Uses the routes of the API of version 0.3.0.
# MINICLOUD_DATA_DIR names a new cluster of one node.
set -euo pipefail
trap 'echo "line $LINENO failed" >&2' ERR

api() {
    curl --silent --show-error --max-time 60 --unix-socket "$MINICLOUD_DATA_DIR/minicloud.sock" \
        --request "$1" "http://minicloud$2" ${3:+--data "$3"}
}

api GET /openapi.json | jq -e --rawfile routes "$(dirname "$0")/routes.txt" '
    [.paths | to_entries[] | .key as $path | .value | keys[] | "\(ascii_upcase) \($path)"] as $offered
    | ($routes | rtrimstr("\n") | split("\n")) - $offered == []'

api GET /v1/version | jq -e '.api_version | type == "string"'
api GET /v1/info | jq -e '.role == "manager" and .nodes == 1'
api GET /v1/join-token/worker | jq -e '.role == "worker" and (.token | length > 0)'
api PATCH /v1/nodes/self '{"labels_add": {"zone": "a"}}' | jq -e '.index > 0'
api GET /v1/nodes/self | jq -e '.labels.zone == "a"'

api POST /v1/networks '{"name": "back"}' | jq -e '.name == "back"'
api POST /v1/secrets '{"name": "password", "data": "aHVudGVyMg=="}' | jq -e '.name == "password"'
service='{"name": "cache", "image": "redis", "networks": ["back"], "secrets": [{"source": "password"}]}'
api POST /v1/services "$service" | jq -e '.name == "cache" and .warnings == []'
api POST /v1/services/declare "$service" | jq -e '.outcome == "unchanged"'
api GET /v1/services/cache/watch | tail -n 1 | jq -e '.running == 1'
api GET /v1/services/cache/tasks | jq -e '.[0].current_state == "running"'
api POST /v1/services/scale '{"services": {"cache": 0}}' | jq -e '.index > 0'
api GET /v1/services | jq -e '.[0].replicas_desired == 0'
api DELETE /v1/services/cache | jq -e '.index > 0'

api GET /v1/services/absent | jq -e '.kind == "not_found" and (.error | contains("absent"))'
api POST '/v1/leave?force=true' | jq -e '.warnings == []'
