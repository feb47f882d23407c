name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  packages:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 300
    # A binary that is built on Debian 12 runs there and on all newer systems.
    container:
      image: rust:1.95-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - name: Prepare the container
        run: |
          apt-get update
          apt-get install --yes python3-pip python3-venv
          rustup component add clippy rustfmt
          git config --global --add safe.directory "$PWD"
      - run: cargo xtask dist
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.runner }}
          path: target/dist/minicloud*

  release:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          merge-multiple: true
          path: target/dist
      - run: cargo xtask dist --checksums
      - run: cargo xtask docs
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: target/dist
      - uses: actions/upload-artifact@v4
        with:
          name: manual
          path: target/docs/site
