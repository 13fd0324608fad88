# Windows and macOS as their users have them: the library, the embedded broker and the program are built there, tests run, the demo is
# verified, and on Windows the service is installed, started, stopped and removed. The packages for both are made of the same
# programs and kept with the run. release.yml calls this workflow for a tag.
name: windows and macos

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  system:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: windows-latest, name: windows-x86_64 }
          - { runner: windows-11-arm, name: windows-arm64 }
          - { runner: macos-latest, name: macos-arm64 }
          - { runner: macos-15-intel, name: macos-x86_64 }
    name: ${{ matrix.name }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
        with:
          # Some checks read earlier releases from the history.
          fetch-depth: 0
      - name: Rust
        run: rustup toolchain install stable --profile minimal && rustup default stable
      - name: Assembler of the cryptography
        if: matrix.name == 'windows-x86_64'
        run: echo AWS_LC_SYS_PREBUILT_NASM=1 >> "$GITHUB_ENV"
      - name: The run-time library of C inside the program
        if: startsWith(matrix.name, 'windows')
        run: echo "RUSTFLAGS=-C target-feature=+crt-static" >> "$GITHUB_ENV"
      - name: Program
        run: cargo build --package ssbroker --profile dist --locked
      - name: Licences of its dependencies
        run: python packaging/licences-of-parts Cargo.toml >target/dist/licences-of-parts.txt
      - name: Demo
        run: target/dist/ssbroker demo --messages 1000
      - name: The wheel and the npm package install and start
        run: |
          for kind in wheel npm; do python packaging/wrap "$kind" ${{ matrix.name }} target/dist target/wrapped; done
          cd target/wrapped
          python -m venv venv
          scripts=venv/${{ runner.os == 'Windows' && 'Scripts' || 'bin' }}
          "$scripts/pip" install --no-index ./*.whl
          "$scripts/ssbroker" --version
          npm install --offline --prefix . ./*.tgz
          node_modules/.bin/ssbroker --version
      - name: Service of Windows
        if: startsWith(matrix.name, 'windows')
        run: packaging/test/windows target/dist/ssbroker.exe
      # As on Linux, the tests run when a commit is pushed, and not again for its tag.
      - name: Tests
        if: github.ref_type != 'tag'
        run: |
          cargo test --workspace --locked
          .ci/tests --portable
      - uses: actions/upload-artifact@v4
        with:
          name: program-${{ matrix.name }}
          path: |
            target/dist/ssbroker
            target/dist/ssbroker.exe
            target/dist/licences-of-parts.txt
          overwrite: true

  packages:
    needs: system
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: programs
          pattern: program-*
      - name: Tools
        run: sudo apt-get update && sudo apt-get install -y wixl msitools
      - name: Packages
        run: |
          for program in programs/program-*; do mv "$program" "${program/program-/}"; done
          packaging/elsewhere programs "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME" packages
          for folder in programs/*; do
            packaging/wrap wheel "${folder##*/}" "$folder" packages
            packaging/wrap npm "${folder##*/}" "$folder" packages
          done
          # A release has no folders.
          mv packages/winget/* packages
      - uses: actions/upload-artifact@v4
        with:
          name: packages-windows-macos
          path: packages
          overwrite: true
