# `ssbroker verify` and the tests that need only a server, on SQL Server 2019 and later. Each has a job of its own,
# with its own server and time limit, and keeps its results even if it fails. See contributing/real-servers.md.
name: real servers

on:
  push:
    branches: ["**"]
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * 1"

permissions:
  contents: read

concurrency:
  group: real-servers-${{ github.ref }}
  cancel-in-progress: true

jobs:
  verify:
    name: verify on SQL Server ${{ matrix.version }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        # The image of 2017 is reported to crash on the kernels of these runners.
        version: ["2019", "2022", "2025"]
    services:
      sqlserver:
        image: mcr.microsoft.com/mssql/server:${{ matrix.version }}-latest
        env:
          ACCEPT_EULA: "Y"
          MSSQL_SA_PASSWORD: Try-it-2024
          TZ: Asia/Tokyo
        ports:
          - 1433:1433
        options: >-
          --health-cmd "/opt/mssql-tools18/bin/sqlcmd -S 127.0.0.1 -U sa -P Try-it-2024 -d msdb -C -b -Q 'SELECT 1'"
          --health-interval 5s
          --health-timeout 5s
          --health-retries 60
    steps:
      - uses: actions/checkout@v4
      - name: Rust
        run: rustup toolchain install stable --profile minimal && rustup default stable
      - name: Verify
        # This limit leaves the job time to keep the report.
        timeout-minutes: 110
        # Naming the shell turns on pipefail.
        shell: bash
        env:
          SSBROKER_CONNECTION: Server=tcp:127.0.0.1,1433;User ID=sa;Password=Try-it-2024;TrustServerCertificate=true
        run: |
          mkdir answers
          cargo run --locked --quiet -- verify --save answers/answers.tsv 2>&1 | tee answers/report.txt
      - name: The report
        if: always()
        uses: actions/upload-artifact@v4
        with:
          name: verify-${{ matrix.version }}
          path: answers

  tests:
    name: tests on SQL Server ${{ matrix.version }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        version: ["2019", "2022", "2025"]
    services:
      sqlserver:
        image: mcr.microsoft.com/mssql/server:${{ matrix.version }}-latest
        env:
          ACCEPT_EULA: "Y"
          MSSQL_SA_PASSWORD: Try-it-2024
          TZ: Asia/Tokyo
        ports:
          - 1433:1433
        options: >-
          --health-cmd "/opt/mssql-tools18/bin/sqlcmd -S 127.0.0.1 -U sa -P Try-it-2024 -d msdb -C -b -Q 'SELECT 1'"
          --health-interval 5s
          --health-timeout 5s
          --health-retries 60
    steps:
      - uses: actions/checkout@v4
        with:
          # Some checks read earlier releases from the history.
          fetch-depth: 0
      - name: Rust
        run: rustup toolchain install stable --profile minimal && rustup default stable
      - name: Tests
        timeout-minutes: 110
        env:
          SSBROKER_TEST_SERVER: Server=tcp:127.0.0.1,1433;Database=msdb;User ID=sa;Password=Try-it-2024;TrustServerCertificate=true
        run: .ci/real-server "answers/${{ matrix.version }}"
      - name: How many tests reached the server
        if: ${{ !cancelled() }}
        run: cat "answers/${{ matrix.version }}/summary.txt" >>"$GITHUB_STEP_SUMMARY"
      - name: What the server said
        if: always()
        uses: actions/upload-artifact@v4
        with:
          name: sql-server-${{ matrix.version }}
          path: answers
