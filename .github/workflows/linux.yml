# The gate (.ci/run) and the slow checks (.ci/extended). See CONTRIBUTING.md.
name: linux

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: linux-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    name: ${{ matrix.command }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        command: [.ci/run, .ci/extended packages, .ci/extended monitoring]
    # Every check runs as root on Debian 12. The tests create namespaces, connect to ::1 and boot a system in /dev/shm.
    container:
      image: rust:1.95-bookworm
      options: >-
        --privileged --init
        --sysctl net.ipv6.conf.all.disable_ipv6=0
        --tmpfs /dev/shm:exec,dev,suid,size=4g
    steps:
      - uses: actions/checkout@v4
        with:
          # Some checks read earlier releases from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Tools
        run: |
          rustup component add clippy rustfmt
          apt-get update && apt-get install -y python3-venv
          # The checkout belongs to another user than the container's.
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ${{ matrix.command }}

  extended:
    name: ${{ matrix.check }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        check: [bare, seeds, disturb, rehearsal, refusals, repairs, targets, api-docs, features, macos, minimum-rust, licences, advisories, crates, optimised, stacks, liquibase, scaler, manual]
        include:
          - { check: licences, tool: cargo-deny@0.19.0 }
          - { check: advisories, tool: cargo-deny@0.19.0 }
          - { check: manual, tool: mdbook@0.5.2 }
    env:
      CARGO_INCREMENTAL: 0
    steps:
      - uses: actions/checkout@v4
        with:
          # Some checks read earlier releases from the history.
          fetch-depth: 0
      - name: Rust
        run: rustup toolchain install 1.95 --profile minimal --component clippy && rustup default 1.95
      - name: Minimum Rust version
        if: matrix.check == 'minimum-rust'
        run: rustup toolchain install "$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)" --profile minimal
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.check == 'macos'
        with:
          init-shell: none
      - name: ODBC
        if: matrix.check == 'stacks'
        run: sudo apt-get update && sudo apt-get install -y unixodbc
      - uses: taiki-e/install-action@v2
        if: matrix.tool
        with:
          tool: ${{ matrix.tool }}
      - run: .ci/extended ${{ matrix.check }}
