#!/bin/sh
# Installs the binary of a release for this machine, after checking its checksum.
set -eu

USAGE='usage: install.sh RELEASE [FOLDER]

RELEASE is the URL or the folder with the archives and the file SHA256SUMS of one release.
FOLDER is where the binary goes: /usr/local/bin for root, and otherwise ~/.local/bin.'

fail() {
    printf 'error: %s\n' "$1" >&2
    exit 1
}

# Copies a file of the release to the temporary folder.
fetch() {
    case $release in
    https://*) protocols='=https' ;;
    http://*) protocols='=http,https' ;;
    *)
        { [ -f "$release/$1" ] && [ -r "$release/$1" ]; } || fail "cannot read $release/$1; name the folder or the URL of a release"
        cp -- "$release/$1" "$work/$1" 2>/dev/null || fail "cannot store $1; check the free space in $folder"
        return
        ;;
    esac

    command -v curl >/dev/null || fail 'curl is missing; install it, or download the release to a folder'
    cause=$(curl --fail --silent --show-error --location --globoff --connect-timeout 30 --proto-redir "$protocols" \
        --output "$work/$1" "$release/$1" 2>&1) || case $? in
    23) fail "cannot store $1; check the free space in $folder" ;;
    *) fail "cannot download $release/$1 ($cause); check the URL of the release" ;;
    esac
}

# Sets `archive` and `expected` from the line for this machine.
choose_archive() {
    machine=$(uname -m)
    pattern="^[0-9a-f]{64} [ *]minicloud-[0-9A-Za-z.+-]+-linux-$machine\.tar\.gz\$"
    line=$(tr -d '\r' <"$work/SHA256SUMS" | grep -E "$pattern") ||
        fail "$release/SHA256SUMS lists no archive for Linux on $machine; check the release, or build minicloud with Cargo"
    [ "$(printf '%s\n' "$line" | wc -l)" -eq 1 ] || fail "$release/SHA256SUMS lists several versions; name one release"

    expected=${line%% *}
    archive=${line##*[ *]}
}

main() {
    case $#:${1-} in
    1:-h | 1:--help) printf '%s\n' "$USAGE" && return ;;
    [12]:[!-]*) ;;
    *) fail "invalid arguments; see 'install.sh --help'" ;;
    esac
    [ "$(uname -s)" = Linux ] || fail 'minicloud needs Linux; on Windows, use WSL'

    release=${1%/}
    if [ -n "${2-}" ]; then
        folder=$2
    elif [ "$(id -u)" -eq 0 ]; then
        folder=/usr/local/bin
    else
        folder=$HOME/.local/bin
    fi

    # The binary is renamed into its place, so a failure leaves the old one whole.
    { (umask 022 && mkdir -p -- "$folder") && work=$(mktemp -d -- "$folder/.minicloud.XXXXXX"); } 2>/dev/null ||
        fail "cannot write to $folder; name another folder, or use sudo"
    trap 'rm -rf -- "$work"' EXIT
    trap 'exit 130' HUP INT TERM

    fetch SHA256SUMS
    choose_archive
    fetch "$archive"
    actual=$(sha256sum <"$work/$archive")
    [ "${actual%% *}" = "$expected" ] || fail "the checksum of $archive is wrong, so nothing was installed; download it again"

    tar -xzOf - "${archive%.tar.gz}/bin/minicloud" <"$work/$archive" >"$work/minicloud" 2>/dev/null ||
        fail "cannot unpack the binary from $archive; check the free space in $folder"
    chmod 755 -- "$work/minicloud"
    version=$("$work/minicloud" --version 2>/dev/null) ||
        fail "the binary does not start here; it needs glibc 2.36 or later, and a folder without noexec"
    mv -fT -- "$work/minicloud" "$folder/minicloud" 2>/dev/null || fail "cannot replace $folder/minicloud; remove it first"

    printf 'Installed %s in %s\n' "$version" "$folder"
    case :$PATH: in
    *":${folder%/}:"*) ;;
    *) printf 'warning: %s is not in your PATH; add it\n' "$folder" >&2 ;;
    esac
}

# A download that breaks off runs nothing.
main "$@"
