# For a version tag: the packages for Linux, Windows, macOS, Python, Node.js and .NET, an image, and the Kubernetes manifests that name it.
# The release is created only if all of them were built. A package registry gets its packages only if its variable is set. It gets
# the files of the release, which never change, so a failed run can be repeated. See contributing/releasing.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  # The manifests in packaging/ name this image, with the version as its tag.
  IMAGE: ssbroker-activator

jobs:
  names:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      image: ${{ steps.image.outputs.name }}
    steps:
      - uses: actions/checkout@v4
      - name: The tag is the version
        run: test "$GITHUB_REF_NAME" = "v$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)"
      - id: image
        name: The full name of the image
        run: echo "name=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/$IMAGE:${GITHUB_REF_NAME#v}" >>"$GITHUB_OUTPUT"

  packages:
    needs: names
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    # A program that is built on the runner itself would need its newer glibc. The tests boot a system in /dev/shm.
    container:
      image: rust:1-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,dev,suid,size=4g
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - name: Tools
        run: |
          git config --global --add safe.directory "$PWD"
          apt-get update
          DEBIAN_FRONTEND=noninteractive apt-get install -y cmake dpkg-dev rpm python3-venv krb5-kdc krb5-admin-server krb5-user
      - name: Packages
        run: packaging/build deb rpm tarball wheel npm
      - name: They install, and lead to a handled message
        run: packaging/test/wrapped && packaging/test/run
      - name: Keep one copy of the npm launcher
        if: matrix.architecture != 'amd64'
        run: rm "target/packages/ssbroker-${GITHUB_REF_NAME#v}.tgz"
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.architecture }}
          path: target/packages/ssbroker*
          overwrite: true

  windows-and-macos:
    needs: names
    uses: ./.github/workflows/systems.yml

  dotnet:
    needs: names
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: The SDK that the gate tests with
        run: .ci/install dotnet
      - name: Package
        run: source .ci/dotnet-env.sh && packaging/build nuget
      - uses: actions/upload-artifact@v4
        with:
          name: packages-dotnet
          path: target/packages/*.nupkg
          overwrite: true

  images:
    needs: names
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    env:
      NAME: ${{ needs.names.outputs.image }}-${{ matrix.architecture }}
    steps:
      - uses: actions/checkout@v4
      - name: Build the image
        run: docker build --file packaging/Containerfile --tag "$NAME" .
      - name: It has CA certificates and licences, and handles messages
        run: |
          docker run --rm --entrypoint test "$NAME" -s /etc/ssl/certs/ca-certificates.crt
          docker run --rm --entrypoint test "$NAME" -s /usr/share/doc/ssbroker/licences-of-parts.gz
          docker run --rm --entrypoint ssbroker "$NAME" demo
      - name: Push it
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$NAME"

  publish:
    needs: [names, packages, windows-and-macos, dotnet, images]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      NAME: ${{ needs.names.outputs.image }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          merge-multiple: true
          path: release
      - name: No download is missing
        working-directory: release
        run: |
          version=${GITHUB_REF_NAME#v}
          ls ssbroker_"$version"_{amd64,arm64}.deb ssbroker-"$version"*.{x86_64,aarch64}.rpm \
            ssbroker-"$version"-{linux-x86_64,linux-aarch64,macos-x86_64,macos-arm64}.tar.gz \
            ssbroker-"$version"-windows-{x86_64.zip,arm64.zip,x86_64.msi} \
            ssbroker-*-{manylinux_*_{x86_64,aarch64},macosx_*_{x86_64,arm64},win_{amd64,arm64}}.whl \
            ssbroker-{linux,darwin,win32}-{x64,arm64}-"$version".tgz ssbroker-"$version".tgz \
            SsBroker."$version".nupkg ssbroker.rb ssbroker.ssbroker{,.installer,.locale.en-US}.yaml
      - name: One image name for both architectures
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$NAME" "$NAME-amd64" "$NAME-arm64"
      - name: Manifests with the full name of the image
        run: |
          for manifest in packaging/*.yaml; do
            sed "s|image: $IMAGE:.*|image: $NAME|" "$manifest" >"release/${manifest##*/}"
          done
      - name: Attach everything, with checksums
        working-directory: release
        run: |
          checksums=$(sha256sum -- *)
          echo "$checksums" >SHA256SUMS
          # An earlier attempt may have published the release, or left a draft with some of its files.
          is_draft=$(gh release view "$GITHUB_REF_NAME" --json isDraft --jq .isDraft || true)
          if [ "$is_draft" = true ]; then gh release delete "$GITHUB_REF_NAME" --yes; fi
          if [ "$is_draft" != false ]; then gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes ./*; fi

  pypi:
    needs: publish
    if: vars.PUBLISH_PYPI == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - name: The files of the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --pattern '*.whl' --dir dist
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          skip-existing: true

  npm:
    needs: publish
    if: vars.PUBLISH_NPM == 'true'
    runs-on: ubuntu-latest
    # The script waits up to an hour for the scan of the platforms, and again for that of the launcher.
    timeout-minutes: 140
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v4
      # Trusted publishing needs npm 11.5.1 or later.
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          check-latest: true
          registry-url: https://registry.npmjs.org
      - name: The files of the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --pattern '*.tgz' --dir dist
      - run: packaging/publish-npm dist "${GITHUB_REF_NAME#v}"

  nuget:
    needs: publish
    if: vars.PUBLISH_NUGET == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - name: The files of the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --pattern '*.nupkg' --dir dist
      - id: login
        uses: NuGet/login@v1
        with:
          user: ${{ vars.NUGET_USER }}
      - env:
          NUGET_API_KEY: ${{ steps.login.outputs.NUGET_API_KEY }}
        run: dotnet nuget push dist/*.nupkg --source nuget.org --api-key "$NUGET_API_KEY" --skip-duplicate

  crates:
    needs: publish
    if: vars.PUBLISH_CRATES == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v4
      - name: Rust
        run: rustup toolchain install stable --profile minimal && rustup default stable
      # This comes first, because the token is valid for only 30 minutes.
      - name: The crates build
        run: cargo package --locked --package ssbroker-kerberos --package ssbroker-emulator --package ssbroker
      - id: login
        uses: rust-lang/crates-io-auth-action@v1
      - name: Publish those that the registry lacks
        env:
          CARGO_REGISTRY_TOKEN: ${{ steps.login.outputs.token }}
        run: |
          for crate in ssbroker-kerberos ssbroker-emulator ssbroker; do
            cargo info --registry crates-io "$crate@${GITHUB_REF_NAME#v}" || cargo publish --locked --no-verify --package "$crate"
          done
