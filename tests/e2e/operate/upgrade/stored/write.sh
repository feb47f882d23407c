#!/bin/bash
# Writes the data directory of a release: write.sh PROGRAM 0.6
# It has a volume with the data of Redis, and the image of success.wat. The archive of a release is never replaced.
set -euo pipefail
program=$(realpath "$1") version=$2
cd "$(dirname "$0")"
[ ! -e "v$version.tar.gz" ]

folder=$(mktemp -d) ip=127.0.99.1
node() { MINICLOUD_CACHE_DIR=$folder/cache "$program" --data-dir "$folder/node" "$@"; }
trap 'node stop 2>/dev/null; rm -r "$folder"' EXIT
node init --hostname stored --listen-addr $ip:2377 --dns-addr $ip:5354

node service create --name db -p 6379:6379 --mount source=data,target=/data redis --appendonly yes
exec 3<>/dev/tcp/$ip/6379
printf 'SET release %s\r\n' "$version" >&3
read -r _ <&3
exec 3>&-
node service rm db

wasm-tools parse success.wat -o "$folder/success.wasm"
node build -t success "$folder/success.wasm"
node service create --name kept --replicas 0 --env "RELEASE=$version" --mount source=data,target=/data success
node stop

# The bundled image contains the code of other projects, and no service uses it.
find "$folder/node/images" -type f -size +100k -delete
tar -czf "v$version.tar.gz" --owner=0 --group=0 --exclude='*.log' --exclude=./logs -C "$folder/node" .
